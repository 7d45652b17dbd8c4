package contexts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env/notes"
	"focus/internal/testkit/slowtest"
	"focus/policy/tinylm"
	"focus/rollout"
)

func TestTheEmbeddedModelGivesTheSameIDsInSegments(t *testing.T) {
	slowtest.Mark(t)
	model, err := tinylm.NewPolicy(tinylm.PolicyConfig{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, model.Close()) })
	world, err := notes.New(notes.Config{MinHops: 3})
	require.NoError(t, err)
	folding := combine(t,
		mask(t, contexts.MaskConfig{Keep: new(1), Trigger: contexts.Turns{Every: 2}}),
		summarize(t, contexts.SummarizeConfig{InPlace: true, KeepTurns: 1, MaxReplyTokens: 64, Trigger: contexts.Turns{Every: 3}}))
	play := func(task rollout.Task, m contexts.Manager) (rows [][]rollout.TokenID, s rollout.State) {
		a, err := agent.New(agent.Config{Policy: model, Env: world, Context: m, MaxSteps: 6, MaxTokens: 96, Sampling: rollout.SamplingParams{TopP: 1}})
		require.NoError(t, err)
		s, err = a.Start(t.Context(), task, "0")
		require.NoError(t, err)
		s, err = a.Run(t.Context(), s)
		require.NoError(t, err)
		for _, region := range rollout.Regions(s.Turns()) {
			rows = append(rows, region.Tokens().Slice())
		}
		return rows, s
	}
	for i := range 6 {
		task := world.Abilities().Task(1, i)
		want, whole := play(task, folding)
		got, cut := play(task, combine(t, contexts.Segments{Tokens: 7}.EndingAt(`": `, "\n"), folding))
		require.Equal(t, want, got)
		require.Equal(t, whole.Scores(), cut.Scores())
		require.Positive(t, whole.Compactions)
		require.Greater(t, cut.TurnsTaken(), 3*whole.TurnsTaken())
	}
}
