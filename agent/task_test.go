package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestEachWayToPlayUsesTheVariablesOfItsTask(t *testing.T) {
	// Only the variable shows which markers the reasoning has.
	template := chatml("{% if tag %}<{{ tag }}>{% endif %}")
	a := newAgent(t, Config{Env: counting{}, Policy: withTemplate(t, template, "a</thought>b</reason>c")})
	for kwargs, want := range map[string]string{"": "a</thought>b</reason>c", `{"tag": "thought"}`: "b</reason>c", `{"tag": "reason"}`: "c"} {
		e := Expansion{Task: rollout.Task{ID: "t", TemplateKwargs: kwargs}}
		start, err := a.Start(t.Context(), e.Task, "0")
		require.NoError(t, err)
		answer := func(s rollout.State, err error) string {
			require.NoError(t, err)
			return s.Last().Reply.Content
		}
		require.Equal(t, want, answer(a.Run(t.Context(), start)))
		require.Equal(t, want, answer(a.Advance(t.Context(), start)))
		require.Equal(t, want, answer(a.Step(t.Context(), start)))
		require.Equal(t, want, answer(a.Finish(t.Context(), start)))
		path, err := a.Play(t.Context(), e)
		require.Equal(t, want, answer(path[0].State, err))
		prompt, err := a.Next(start)
		require.NoError(t, err)
		taken, err := a.Take(t.Context(), &e, &Request{Prompt: prompt})
		require.NoError(t, err)
		require.Equal(t, want, taken.Message.Content)
	}
}
