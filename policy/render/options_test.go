package render_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/policy/render"
)

func TestAWordInPlaceOfTheSwitchOfReasoningIsRefused(t *testing.T) {
	with := func(name string, value any) error {
		return render.Options{Kwargs: map[string]any{name: value}}.Validate()
	}
	assert.ErrorContains(t, with("enable_thinking", "no"), "true or false")
	assert.ErrorContains(t, with("thinking", "Off"), "true or false")
	assert.NoError(t, with("enable_thinking", false))
	assert.NoError(t, with("language", "no"))
}
