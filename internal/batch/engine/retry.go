package engine

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/fault/throttle"
	"focus/policy"
	"focus/rollout"
)

// retryWait is the wait between two attempts, which doubles with each retry.
var retryWait = backoff.Doubling{First: 200 * time.Millisecond, Longest: 10 * time.Second}

// retrier repeats a rollout, a round of a search, a reward or a call of the estimator after a failure. Only limit and
// isFinal are required.
type retrier struct {
	limit, used int
	// isFinal reports whether another try would fail in the same way.
	isFinal func(error) bool
	// onRetry is called before each new try. It gets the error of the last try, or nil if the new try
	// does not count as a retry.
	onRetry func(error)
	// work makes each try wait while the host is short of memory, disk or processes.
	work *throttle.Work
	// successes counts the successful expansions of the run. If it has grown, the machine is not broken, and the tries
	// that count as no retry are renewed.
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
		pause := retryWait.First
		var counted error
		switch {
		case err == nil || ctx.Err() != nil:
			return err
		case work.Again(err):
			// The host has run out of memory, disk or processes. Such a try uses no retry. The throttle stops the job
			// if the shortage lasts.
		case blame.Of(err) == blame.Neighbour && free < throttle.MaxFreeRetries:
			// Other work has killed a Python worker that this try shared. If that used a retry, long rollouts would
			// fail more often than short ones.
			free++
		case r.used >= r.limit || r.isFinal(err):
			return err
		default:
			counted = err
			pause = retryWait.Delay(r.used, 0)
			r.used++
		}
		if r.onRetry != nil {
			r.onRetry(counted)
		}
		if err := retryWait.Wait(ctx, 0, pause); err != nil {
			return err
		}
	}
}

// isNoOutage reports whether an error is no outage. Rewards and estimators are retried only after an outage, because
// they would get the same input again.
func isNoOutage(err error) bool { return blame.Of(err) != blame.Outage }

// permanent reports whether the expansion must not be played again. This is also so after a request
// to the model failed, because the policy has already sent it again.
func permanent(err error) bool {
	_, request := errors.AsType[*policy.Error](err)
	return request || blame.Of(err) == blame.Refused || faultOfJob(err) || errors.Is(err, blame.ErrStillGone)
}

// faultOfJob reports whether an error comes from the job's own setup, so that a single one stops the job.
func faultOfJob(err error) bool {
	return blame.Of(err) == blame.Job || errors.Is(err, policy.ErrNoPictures)
}

// failureOf converts an error into a failure without the job's secrets. cause is used if the error names
// no cause of its own.
func failureOf(ctx context.Context, err error, cause string) *rollout.Failure {
	f := secret.Of(ctx).Failure(rollout.InfrastructureFailure(err, cause))
	f.Err = err
	return f
}
