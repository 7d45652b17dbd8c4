package job

import (
	"context"
	"fmt"
	"slices"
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
	config.Register(&r.Managers, "chunks", "", func(Deps, none) (contexts.Manager, error) { return contexts.Segments{Tokens: 64}, nil })
	_, _, err := run(t, opened(t, r, questions(t, "tested")+"context: chunks\n"))
	require.NoError(t, err)
	got := asked.groups[0][0]
	require.Equal(t, "4", got.Answer())
	require.Equal(t, "5?", got.Completion[0].Reasoning)
}

// A number in unfinished reasoning is no answer, however the reply was sampled.
func TestRewardGetsACutReplyAsWithoutSegments(t *testing.T) {
	for _, text := range []string{"<think>It may be 4, or it may be 5", "<think>5?</think>It is 4, because", "It is 4, because two and two"} {
		ids := reply(text)
		ids = ids[:len(ids)-1]
		scored := func(keys string) rollout.Message {
			var asked calls
			r := withReward(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
				begun := len(ids) - 1
				for !slices.Equal(c.Prompt.Tokens.From(max(0, c.Prompt.Tokens.Len()-begun)), ids[:begun]) {
					begun--
				}
				return slices.Concat(ids[begun:], reply(" and so on")), nil
			}, asked.length)
			config.Register(&r.Managers, "chunks", "", func(Deps, none) (contexts.Manager, error) { return contexts.Segments{Tokens: 8}, nil })
			_, _, err := run(t, opened(t, r, questions(t, "tested")+fmt.Sprintf(keys, len(ids))))
			require.NoError(t, err)
			require.True(t, asked.groups[0][0].Truncated)
			return asked.groups[0][0].Completion[0]
		}
		require.Equal(t, scored("agent: {max_tokens: %d}\n"), scored("context: chunks\nagent: {max_rollout_tokens: %d}\n"), text)
	}
}
