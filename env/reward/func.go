package reward

import (
	"context"
	"fmt"
	"math"
	"sync"

	"focus/internal/fault/blame"
	"focus/rollout"
)

// Func makes a reward of a function that scores one rollout. The function can read [Sample.Answer], [Sample.Truth]
// and [Sample.Episode]. It is called for several rollouts at once.
//
// If it returns an error, NaN or an infinity, or if it panics, that rollout has a failure, which stops a job
// without on_error. An error from [focus/env.Outage] says that a service is down, and a job then asks again.
func Func(name string, score func(ctx context.Context, s Sample) (float64, error)) Reward {
	r := Reward{Name: name, Score: func(ctx context.Context, samples []Sample) []Score {
		scores := make([]Score, len(samples))
		var all sync.WaitGroup
		for i := range samples {
			all.Go(func() { scores[i] = scoreSafely(ctx, score, samples[i]) })
		}
		all.Wait()
		return scores
	}}
	r.TakesEpisode = true
	r.NoMistakeTurn = true
	return r
}

func scoreSafely(ctx context.Context, score func(context.Context, Sample) (float64, error), s Sample) (out Score) {
	defer func() {
		if r := recover(); r != nil {
			out = Score{Failure: textBroke(causePanic, "%v", r)}
		}
	}()
	value, err := score(ctx, s)
	switch {
	case err != nil:
		return Score{Failure: failureOf(ctx, err, s)}
	case math.IsNaN(value) || math.IsInf(value, 0):
		return Score{Failure: textBroke(CauseNotANumber, "the value is %v", value)}
	}
	return Score{Value: &value}
}

// causePanic is the cause of the failure when a reward function panics. A job reports the same cause if the whole of
// [Reward].Score panics.
const causePanic = "reward_panic"

// failureOf turns the error of a reward function into a failure. It decides whether the model's text can have caused
// the error, by the rules for the errors of a service. Only such a failure becomes 0 under `on_error: zero`.
func failureOf(ctx context.Context, err error, s Sample) *rollout.Failure {
	verdict := blame.Of(err)
	if verdict == blame.Infrastructure && ctx.Err() == nil {
		verdict = blame.Outages{}.OfText(err.Error(), said([]Sample{s}))
	}
	return blame.Failure(verdict, CauseRaised, fmt.Errorf("the reward returned an error: %w", err))
}
