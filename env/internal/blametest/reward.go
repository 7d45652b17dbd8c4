package blametest

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/blame"
	"focus/rollout"
)

// Reward checks a kind of reward. The word is the reply of the model.
func Reward(t *testing.T, k Kind[reward.Reward]) {
	k.run(t, "errors", func(ctx context.Context, t trial, r reward.Reward, stop func()) {
		for _, word := range []string{"mistake", "hang"} {
			scores := r.Score(ctx, samples("ok", word, "ok"))
			fine(t, scores[0])
			fine(t, scores[2])
			if word == "mistake" {
				failed(t, blame.Policy, scores[1])
			} else if assert.NotNil(t, scores[1].Failure) {
				assert.Equal(t, reward.CauseTimeLimit, scores[1].Failure.Cause)
			}
		}
		for word := range failures() {
			failed(t, k.verdict(word), r.Score(ctx, samples(word))[0])
		}
		if stop != nil {
			stop()
			failed(t, blame.Gone, r.Score(ctx, samples("ok"))[0])
		}
	})
	k.run(t, "time in a queue changes nothing", func(ctx context.Context, t trial, r reward.Reward, _ func()) {
		t.together(func() { fine(t, r.Score(ctx, samples("queue"))[0]) })
	})
}

func samples(words ...string) []reward.Sample {
	out := make([]reward.Sample, len(words))
	for i, word := range words {
		out[i] = reward.Sample{
			Task: task(), Prompt: task().Messages, Text: word, Single: true, Stop: rollout.StopAnswered,
			Completion: []rollout.Message{{Role: rollout.RoleAssistant, Content: word}},
		}
	}
	return out
}

func fine(t trial, s reward.Score) {
	assert.Nil(t, s.Failure)
	assert.Equal(t, new(1.0), s.Value)
}

// failed also checks the class, which decides whether `on_error: zero` applies.
func failed(t trial, want blame.Verdict, s reward.Score) {
	require.NotNil(t, s.Failure, "want a failure with the verdict %s", want)
	assert.Equal(t, want, blame.Of(s.Failure), "%v", s.Failure)
	assert.Equal(t, want == blame.Policy, s.Failure.Class == rollout.FailureTask, "%v", s.Failure)
}
