package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestTheMarkersOfATaskReplaceThoseOfTheTemplate(t *testing.T) {
	template := chatml("<{{ tag or 'thought' }}>")
	a := newAgent(t, Config{Env: counting{}, Policy: withTemplate(t, template, "a</thought>b</reason>c")})
	for kwargs, want := range map[string]string{"": "b</reason>c", `{"tag": "reason"}`: "c"} {
		path, err := a.Play(t.Context(), Expansion{Task: rollout.Task{ID: "t", TemplateKwargs: kwargs}})
		require.NoError(t, err)
		require.Equal(t, want, path[0].State.Last().Reply.Content, kwargs)
	}
}
