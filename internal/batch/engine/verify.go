package engine

import (
	"cmp"
	"context"

	"focus/internal/host/account"
	"focus/rollout"
)

// verify returns why the group of a task must not be stored, or nil.
func (e *engine) verify(ctx context.Context, task rollout.Task) *rollout.Failure {
	if e.Verify == nil {
		return nil
	}
	defer account.Begin(ctx, account.Methods).End()
	r := retrier{limit: e.Retries, isFinal: permanent}
	if err := r.run(ctx, func(ctx context.Context) error { return e.Verify(ctx, task) }); err != nil {
		return failureOf(ctx, err, "method")
	}
	return nil
}

// refuse drops a group that has not passed [engine.verify], and ends the run, because the same objects of the user
// serve all other groups.
func (e *engine) refuse(ctx context.Context, a *openGroup, f *rollout.Failure) {
	if ctx.Err() == nil {
		e.gaveUp = cmp.Or(e.gaveUp, error(&GaveUpError{Last: f}))
		e.cancel()
	}
	delete(e.open, a)
	e.drop(a)
}
