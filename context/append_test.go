package contexts_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// Segments sets the reply limit, the final answer, the branch points and the action kind.
// It also checks the policy.
func TestSegmentsDefaults(t *testing.T) {
	m := contexts.Segments{Tokens: 256}
	require.Equal(t, contexts.Defaults{
		MaxTokens: 256, FinalAnswer: false, Action: rollout.ActionTokenChunk, BranchPoints: rollout.EveryDecision{},
	}, m.Abilities().Defaults)
	require.ErrorIs(t, m.Abilities().CheckPolicy(words{}), policy.ErrInexact)
	require.NoError(t, m.Abilities().CheckPolicy(scripted.New(scripted.Say("x"))))
	for _, tokens := range []int{0, -1} {
		err := contexts.Segments{Tokens: tokens}.Abilities().CheckPolicy(scripted.New(nil))
		require.ErrorContains(t, err, "must be at least 1")
	}
}

// words is a policy that does not exchange ids.
type words struct{ policy.Policy }

func (words) Abilities() policy.Abilities { return policy.Abilities{} }

// of is a [contexts.Agent] with a policy and nothing else.
type of struct {
	contexts.Agent
	policy policy.Policy
}

func (a of) Policy() policy.Policy { return a.policy }

func TestAppendOnlyDefaults(t *testing.T) {
	var m contexts.AppendOnly
	d := contexts.AppendOnly{}.Abilities().Defaults
	require.True(t, d.BranchPoints.Branchable(rollout.State{}), "the root")
	d.BranchPoints = nil // TestBranchPointsOf has them
	require.Equal(t, contexts.Defaults{FinalAnswer: true}, d)
	require.NoError(t, m.Abilities().CheckPolicy(words{}), "whole conversations need no exact ids")
	require.ErrorIs(t, contexts.AppendOnly{Continuation: true}.Abilities().CheckPolicy(words{}), policy.ErrInexact)
}

// With Continuation the prompt has the exact ids of an unfinished reply. After a finished
// reply the prompt is made as usual.
func TestContinuationPreparesExactPrompts(t *testing.T) {
	whole := append(scripted.Encode("the number is 42"), scripted.IMEnd)
	pol := scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return whole[8*c.N:], nil
	})
	m := contexts.Segments{Tokens: 8}
	a, err := agent.New(agent.Config{Policy: pol, Env: environment(t, envConfig{Words: true}), Context: m})
	require.NoError(t, err)
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	first, err := m.Prepare(s, a, nil)
	require.NoError(t, err)
	require.False(t, first.Exact)

	s, err = a.Step(t.Context(), s)
	require.NoError(t, err)
	p, err := m.Prepare(s, a, nil)
	require.NoError(t, err)
	require.True(t, p.Exact)
	require.Equal(t, append(first.Tokens.Slice(), whole[:8]...), p.Tokens.Slice())
	answered := s.WithMessages(rollout.User("go on"))
	p, err = m.Prepare(answered, a, nil)
	require.NoError(t, err)
	require.False(t, p.Exact, "a message after it finishes a reply")

	p, err = contexts.AppendOnly{}.Prepare(s, a, nil)
	require.NoError(t, err)
	require.False(t, p.Exact, "without continuation every reply is a turn")
}

// Each branch of an unfinished reply has its own ids.
func TestBranchesOfOneReplyAreIndependent(t *testing.T) {
	say := scripted.Replay(scripted.Encode("12345678"), scripted.Encode("left....!"), scripted.Encode("right...!"))
	a, err := agent.New(agent.Config{Policy: scripted.New(say), Env: environment(t, envConfig{Words: true}), Context: contexts.Segments{Tokens: 8}})
	require.NoError(t, err)
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	s, err = a.Step(t.Context(), s)
	require.NoError(t, err)
	require.True(t, a.BranchPoints().Branchable(s), "in the middle of a reply")
	var ends []rollout.Message
	for _, branch := range []string{"0.0", "0.1"} {
		b, err := s.Fork(branch)
		require.NoError(t, err)
		b, err = a.Step(t.Context(), b)
		require.NoError(t, err)
		ends = append(ends, b.Messages.At(b.Messages.Len()-1).Whole())
	}
	require.Equal(t, "12345678left....", ends[0].Content)
	require.Equal(t, "12345678right...", ends[1].Content)
	require.Equal(t, scripted.Encode("12345678left...."), ends[0].Sampled)
	require.Equal(t, scripted.Encode("12345678right..."), ends[1].Sampled)
	require.Equal(t, scripted.Encode("12345678"), s.Messages.At(s.Messages.Len()-1).Sampled, "the checkpoint is as it was")
}
