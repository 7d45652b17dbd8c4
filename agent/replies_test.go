package agent

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// remembered answers for a policy, with times of its own.
type remembered struct {
	policy.Policy
	sessions []string
}

var (
	longAgo = time.Unix(1, 0)
	scores  = []float32{-1, -2, -3}
)

func (r *remembered) Generate(ctx context.Context, _ policy.Prompt, _ rollout.SamplingParams) (rollout.Completion, error) {
	r.sessions = append(r.sessions, policy.OriginOf(ctx).Session)
	return rollout.Completion{Tokens: scripted.Encode("abc"), Logprobs: scores, Finish: rollout.FinishLength, Matched: -1, Exact: true, Started: longAgo, Latency: time.Hour}, nil
}

func (r *remembered) Score(context.Context, rollout.Tokens, []rollout.TokenID) ([]float32, error) {
	return scores, nil
}

func TestRepliesTakeThePlaceOfThePolicy(t *testing.T) {
	pol := scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		t.Error("the policy was asked")
		return nil, nil
	})
	from := &remembered{}
	a := newAgent(t, Config{Policy: pol, Replies: from})
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	a.can.Score = func(context.Context, rollout.Tokens, []rollout.TokenID) ([]float32, error) {
		t.Error("the policy was asked for scores")
		return nil, nil
	}
	s, err = a.withSampling(rollout.DefaultSampling()).Step(t.Context(), s)
	require.NoError(t, err)
	require.Equal(t, scripted.Encode("abc"), s.Last().Sampled())
	require.Equal(t, scores, s.Last().Anchor)
	require.Equal(t, longAgo, s.Last().Timing.Started)
	require.Equal(t, time.Hour, s.Last().Timing.Generate)

	fold, err := a.Derive(counting{}, contexts.Derivation{MaxSteps: 1, MaxTokens: 16})
	require.NoError(t, err)
	s, err = fold.Run(t.Context(), rollout.NewState(rollout.Task{ID: "t"}, []rollout.Message{rollout.User("sum up")}, 0, nil))
	require.NoError(t, err)
	require.Equal(t, scripted.Encode("abc"), s.Last().Sampled())
	require.Equal(t, "t", from.sessions[len(from.sessions)-1], "the session is the task")
}

func TestATaskHasOneSessionAndAKeyForEachDraw(t *testing.T) {
	keys, sessions := map[string]bool{}, map[string]string{}
	for _, source := range []string{"", "math", "code"} {
		for draw := range 3 {
			o := origin(&rollout.Task{ID: "7", Source: source, Draw: draw}, "0", "0")
			keys[o.Key] = true
			if draw == 0 {
				sessions[o.Session] = source
			}
			require.Contains(t, sessions, o.Session, "draw %d of %q", draw, source)
		}
	}
	require.Len(t, keys, 9)
	require.Len(t, sessions, 3)
}
