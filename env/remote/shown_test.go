package remote

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestEachKindOfErrorIsAWarning(t *testing.T) {
	e := New(Protocol{}, Config{})
	show := func(city, text string) {
		a := rollout.Calls{Calls: []rollout.ToolCall{{Arguments: []byte(`{"name":"` + city + `"}`)}}}
		Shown(context.WithValue(t.Context(), stepKey{}, stepOf{env: e, action: a}), text)
	}
	show("Oz", "Oz is no city (try 1)")
	show("El Dorado", "El Dorado is no city (try 2)")
	show("Rome", "the index is being rebuilt")
	assert.Regexp(t, `^.*Oz is no city.*\n.*being rebuilt.*$`, strings.Join(e.Abilities().Warnings(), "\n"))
	for n := range 100 {
		show("Rome", strings.Repeat("a", n))
	}
	assert.Len(t, e.Abilities().Warnings(), 13, "12 errors, and the line that says that there are more")
}
