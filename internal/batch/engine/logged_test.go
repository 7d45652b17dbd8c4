package engine

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/resume/replies"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAFullWindowIsLogged(t *testing.T) {
	dir := t.TempDir()
	want := &policy.Error{
		Kind: policy.KindRefused, Server: "s", Status: 400, Detail: "too long",
		Err: errors.Join(policy.ErrContextFull, errors.New("101 > 100")),
	}
	calls := 0
	pol := scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) { calls++; return nil, want })
	for range 2 {
		l, err := replies.Open(dir, HeaderOf(pol))
		require.NoError(t, err)
		_, err = loggedPolicy{l, pol, new(atomic.Int64), nil}.Generate(t.Context(), policy.Prompt{Tokens: rollout.NewTokens(1)}, rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 1})
		require.ErrorIs(t, err, policy.ErrContextFull)
		require.EqualError(t, err, want.Error())
		got, ok := errors.AsType[*policy.Error](err)
		require.True(t, ok)
		require.Equal(t, want.Kind, got.Kind)
		require.NoError(t, l.Close())
	}
	require.Equal(t, 1, calls)
}
