package contexts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/context/internal/summary"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestEstimateContext(t *testing.T) {
	a := prefixAgent(t, small(), scripted.Say(look("a")))
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	require.Equal(t, 6+5, summary.EstimateContext(s), "19 and 16 characters at 3.5 each")
	s, err = a.Step(t.Context(), s)
	require.NoError(t, err)
	result := s.Messages.At(3)
	require.Equal(t, s.Last().Context.Len()+summary.EstimateTokens(result), summary.EstimateContext(s), "measured, and what came since")
	s = s.Rewritten(s.Seed)
	require.Equal(t, 11, summary.EstimateContext(s), "a measurement of another context version does not count")
}

// The length of a prompt without ids is estimated.
func TestAPromptWithoutIDsIsEstimated(t *testing.T) {
	m := prefix(t, small())
	a := prefixAgent(t, small(), scripted.Say(look("a"), look("b")))
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	for range 2 {
		require.LessOrEqual(t, summary.EstimateContext(s), 400)
		require.False(t, m.ShouldCompact(s, policy.Prompt{}, a))
		s, err = a.Step(t.Context(), s)
		require.NoError(t, err)
	}
	require.Greater(t, summary.EstimateContext(s), 400)
	require.True(t, m.ShouldCompact(s, policy.Prompt{}, a))
	require.False(t, m.ShouldCompact(s, policy.Prompt{Tokens: prompt(400)}, a), "ids are counted where there are any")
}
