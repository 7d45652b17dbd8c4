package engine

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"focus/internal/backoff"
	"focus/internal/blame"
	"focus/internal/secret"
	"focus/internal/throttle"
	"focus/policy"
	"focus/rollout"
)

// between is the wait between two attempts.
var between = backoff.Doubling{First: 200 * time.Millisecond, Longest: 10 * time.Second}

// retrier repeats a rollout, a round of a search, a reward or a credit. Only limit and isFinal are required.
type retrier struct {
	limit, used int
	// isFinal reports whether another try would fail in the same way.
	isFinal func(error) bool
	// onRetry gets the error before each new try, or nil if that try is free.
	onRetry func(error)
	// work lets each try wait for a place on the host.
	work *throttle.Work
	// successes shows by its growth that the machine is not broken. That renews the free tries.
	successes *atomic.Int64
}

// run calls try until it works, its failure is final, the retries are used or ctx is done.
func (r *retrier) run(ctx context.Context, try func(context.Context) error) error {
	work := cmp.Or(r.work, &throttle.Work{})
	var free, successes int64
	for {
		err := work.Try(ctx, func(ctx context.Context) error {
			return blame.Await(ctx, func() error { return try(ctx) })
		})
		if r.successes != nil && r.successes.Load() > successes {
			free, successes = 0, r.successes.Load()
		}
		pause := between.First
		var counted error
		switch {
		case err == nil || ctx.Err() != nil:
			return err
		case work.Again(err):
			// The host has run out of memory, disk or processes. The lane ends these tries, by stopping the job.
		case blame.Of(err) == blame.Neighbour && free < throttle.MaxFreeRetries:
			// Other work has killed the worker that this one shared. If that used a retry, long rollouts
			// would fail more often than short ones.
			free++
		case r.used >= r.limit || r.isFinal(err):
			return err
		default:
			counted = err
			pause = between.Delay(r.used, 0)
			r.used++
		}
		if r.onRetry != nil {
			r.onRetry(counted)
		}
		if err := between.Wait(ctx, 0, pause); err != nil {
			return err
		}
	}
}

// isNoOutage is the rule for rewards and credits, which would get the same input again.
func isNoOutage(err error) bool { return blame.Of(err) != blame.Outage }

// permanent reports whether the expansion must not be played again. This is also so after a request
// to the model failed, because the policy has already sent it again.
func permanent(err error) bool {
	_, request := errors.AsType[*policy.Error](err)
	return request || blame.Of(err) == blame.Refused || faultOfJob(err) || errors.Is(err, blame.ErrStillGone)
}

// faultOfJob reports whether one such error stops the job.
func faultOfJob(err error) bool {
	return blame.Of(err) == blame.Job || errors.Is(err, policy.ErrNoPictures)
}

// failureOf describes an error without the job's secrets. cause counts if the error names none.
func failureOf(ctx context.Context, err error, cause string) *rollout.Failure {
	f := secret.Of(ctx).Failure(rollout.InfrastructureFailure(err, cause))
	f.Err = err
	return f
}
