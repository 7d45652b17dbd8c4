package wire

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAStringEndsWhereItsEncoderEndedIt(t *testing.T) {
	for _, text := range []string{"", "a", `"`, `\`, `\"`, `a\\`, `""\`} {
		t.Run(text, func(t *testing.T) {
			encoded, err := json.Marshal(text)
			require.NoError(t, err)
			require.Equal(t, len(encoded), stringLength(string(encoded)+`,"b"`))
		})
	}
}
