package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestRewardsGetTheLastReplyOfACompletionTrimmed(t *testing.T) {
	pieces := rollout.List[rollout.Message]{}.Append(rollout.User("Q:"), rollout.Assistant(" Peru "), rollout.User("A:"), rollout.Assistant(" Lima\n"))
	turn := rollout.NewTurn(rollout.NewTokens(1), rollout.Completion{Tokens: []rollout.TokenID{2}})
	turn.Tag = rollout.TagTask
	turn.Covers = pieces.Len()
	turn.Conversation = &rollout.Conversation{Name: "policy", Messages: pieces, Plain: true}
	s := rollout.State{Messages: pieces}.WithTurn(turn)

	want := append(pieces.Truncate(3).AppendTo(nil), rollout.Assistant("Lima"))
	got, err := new(rewardScorer).sample(s)
	require.NoError(t, err)
	require.Equal(t, "Lima", got.Answer())
	require.Equal(t, want, got.Agents["policy"])
	require.Equal(t, " Lima\n", pieces.At(3).Content, "the row keeps the blanks")
}
