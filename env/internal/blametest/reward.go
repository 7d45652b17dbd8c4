package blametest

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// Reward checks that a kind of reward blames each error on the right party. The test word is passed as the reply of the
// model.
func Reward(t *testing.T, k Kind[reward.Reward]) {
	k.run(t, "errors", longLimit, func(ctx context.Context, t *testing.T, r reward.Reward, stop func()) {
		assertFailure(t, blame.Policy, scoreAmongGood(ctx, t, r, "mistake"))
		for word := range failures() {
			assertFailure(t, k.verdict(word), r.Score(ctx, samples(word))[0])
		}
		if stop != nil {
			stop()
			assertFailure(t, blame.Gone, r.Score(ctx, samples("ok"))[0])
		}
	})
	k.run(t, "an endless call", shortLimit, func(ctx context.Context, t *testing.T, r reward.Reward, _ func()) {
		// Get one good answer first, because a program that has never answered is not asked again for each sample.
		assertScoreOne(t, r.Score(ctx, samples("ok"))[0])
		failure := scoreAmongGood(ctx, t, r, "hang").Failure
		require.NotNil(t, failure)
		assert.Equal(t, reward.CauseTimeLimit, failure.Cause)
	})
	k.run(t, "time in a queue changes nothing", shortLimit, func(ctx context.Context, t *testing.T, r reward.Reward, _ func()) {
		together(func() { assertScoreOne(t, r.Score(ctx, samples("queue"))[0]) })
	})
}

// scoreAmongGood scores a test word in a batch between two good samples, and checks that these still get their reward.
func scoreAmongGood(ctx context.Context, t *testing.T, r reward.Reward, word string) reward.Score {
	scores := r.Score(ctx, samples("ok", word, "ok"))
	assertScoreOne(t, scores[0])
	assertScoreOne(t, scores[2])
	return scores[1]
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

func assertScoreOne(t *testing.T, s reward.Score) {
	assert.Nil(t, s.Failure)
	assert.Equal(t, new(1.0), s.Value)
}

// assertFailure checks that a score has failed with the wanted blame. It also checks the class of the failure, which
// decides whether `on_error: zero` applies.
func assertFailure(t *testing.T, want blame.Verdict, s reward.Score) {
	require.NotNil(t, s.Failure, "want a failure with the verdict %s", want)
	assert.Equal(t, want, blame.Of(s.Failure), "%v", s.Failure)
	assert.Equal(t, want == blame.Policy, s.Failure.Class == rollout.FailureTask, "%v", s.Failure)
}
