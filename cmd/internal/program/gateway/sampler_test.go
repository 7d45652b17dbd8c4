package gateway

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestSamplerAsksThePolicyUnlessTheTurnIsReplayed(t *testing.T) {
	m := modelSaying(t, "new", agent.Config{}, Rules{})
	s := &sampler{model: m, expansion: rootExpansion()}
	next := &turn{}
	next.choices = []*turn{next}
	prompt, err := m.policy.Prepare([]rollout.Message{rollout.User("go")}, nil)
	require.NoError(t, err)
	g := generation{turn: next, player: m.textAgent, request: &agent.Request{Prompt: prompt}}

	taken, tokens, err := s.reply(t.Context(), g)
	require.NoError(t, err)
	require.Equal(t, replyIDs("new"), taken.Turn.Sampled())
	require.Nil(t, tokens, "the request asks for no logprobs")

	next.parentReply = taken
	replayed, _, err := s.reply(t.Context(), g)
	require.NoError(t, err)
	require.Same(t, taken, replayed)
	require.EqualValues(t, 1, m.policy.(*scripted.Policy).Calls())
}

func TestSamplerTakesTheScoresOfAReplayedTurnFromTheParent(t *testing.T) {
	recorded := &policy.Scores{Logprobs: []float32{-1, -2}}
	replayed := &turn{parentReply: &agent.Taken{}, parentScores: recorded}
	require.NoError(t, new(sampler).score(t.Context(), replayed, nil, 3, 5))
	require.Same(t, recorded, replayed.scores)
}
