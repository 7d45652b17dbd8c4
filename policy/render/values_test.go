package render

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestChangedToolsAreParsedAgain(t *testing.T) {
	tmpl := Template{lastTools: new(atomic.Pointer[parsedTools])}
	schemas := []rollout.ToolSchema{{Name: "add", Parameters: []byte(`{"a":1}`)}}
	for _, change := range []func(){
		func() {}, func() { schemas[0].Name = "sub" }, func() { schemas[0].Description = "x" }, func() { schemas[0].Parameters[2] = 'b' },
	} {
		change()
		want, err := declared(schemas)
		require.NoError(t, err)
		got, err := tmpl.tools(schemas)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
