package python

import (
	"context"
	"errors"
	"time"

	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// group scores the samples of a group in one call of the reward function. If a reply may have made that call fail, it
// scores each sample alone to find the failing ones. The others are then scored together again, because the function
// may compare them.
func (s *scorer) group(ctx context.Context, samples []reward.Sample) []reward.Score {
	out, groupErr := s.ask(ctx, samples, s.host.cfg.Limit)
	// The samples are tried one by one only for an error that a reply can cause. After an outage, all fail alike.
	if groupErr == nil || len(samples) == 1 || out[0].Failure.Class != rollout.FailureTask {
		return out
	}

	// If int("four") raises for one reply, `on_error: zero` must not give 0 to the other replies of its group.
	out = s.each(ctx, samples)
	var good []reward.Sample
	var places []int
	for i, alone := range out {
		// A result that is no number does not count against a sample: the deviation of one value is NaN.
		if alone.Failure == nil || alone.Failure.Cause == reward.CauseNotANumber {
			good = append(good, samples[i])
			places = append(places, i)
		}
	}
	if len(good) == 0 {
		// Perhaps the function needs more than one sample, as n / (len(ns) - 1) does. So a sample is to
		// blame only if it fails alone in the same line as the group did.
		for i, alone := range out {
			if !sameLine(alone.Failure, groupErr) {
				out[i].Failure = withoutBlame(alone.Failure)
			}
		}
	}

	again, err := s.ask(ctx, good, s.host.cfg.Limit*time.Duration(len(good)))
	for k, i := range places {
		out[i] = again[k]
		if err != nil {
			// These samples worked alone and fail together, so nobody knows which one is the cause.
			out[i].Failure = withoutBlame(out[i].Failure)
		}
	}
	return out
}

// sameLine reports whether two errors come from the same line of the user's code.
func sameLine(a, b error) bool {
	one, _ := errors.AsType[*Error](a)
	other, _ := errors.AsType[*Error](b)
	return one != nil && other != nil && one.line == other.line
}

// withoutBlame returns a failure that `on_error: zero` does not cover, because another reply can be its cause.
func withoutBlame(f *rollout.Failure) *rollout.Failure {
	if f.Class != rollout.FailureTask {
		return f
	}
	return blame.Failure(blame.Refused, f.Cause, f.Err)
}
