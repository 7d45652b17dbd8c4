package job

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/config"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestRewardGetsSegmentsWithoutReasoning(t *testing.T) {
	var asked calls
	r := withReward(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		return reply("<think>5?</think>4"), nil
	}, asked.length)
	config.Register(&r.Managers, "chunks", "", func(Deps, none) (contexts.Manager, error) { return contexts.NewSegments(64) })
	_, _, err := run(t, opened(t, r, questions(t, "tested")+"context: chunks\n"))
	require.NoError(t, err)
	got := asked.groups[0][0]
	require.Equal(t, "4", got.Answer())
	require.Equal(t, "5?", got.Completion[0].Reasoning)
}
