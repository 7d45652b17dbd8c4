package server

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestGeneratorContinuesAnAbortedReplyWithANewSeed(t *testing.T) {
	s := newServer(t, func(a *asked) answer {
		if len(a.Prompt) == 2 {
			return aborted(a, 'n', 'o', ' ')
		}
		return answerOK(a)
	})
	f := fleetOf(replicasAt(t, s.Client().Transport, s.Listener.Addr().String()))
	re := retrierOf(t, f)
	g := &generator{fleet: f, model: re.sender.model, served: f.served, retrier: re, stats: f.stats}

	reply, err := g.generate(t.Context(), prompt(1, 2), sampling(8))
	require.NoError(t, err)
	require.Equal(t, []rollout.TokenID{'n', 'o', ' ', 'o', 'k', scripted.IMEnd}, reply.Tokens)
	require.Len(t, reply.Versions, 1)
	require.NotEqual(t, s.requests()[0].Seed, s.requests()[1].Seed)
	require.Equal(t, 5, s.last().MaxTokens)
}

func TestGeneratorSendsNothingThatCannotFit(t *testing.T) {
	g := &generator{fleet: fleetOf(replicasAt(t, nil, "a")), model: scriptedModel(), served: newServedModel(Config{Window: 3})}
	_, err := g.generate(t.Context(), prompt(1, 2, 3), sampling(8))
	require.ErrorIs(t, err, policy.ErrContextFull)
	_, err = g.score(t.Context(), rollout.NewTokens(1, 2), []rollout.TokenID{3})
	require.ErrorIs(t, err, policy.ErrContextFull)
}
