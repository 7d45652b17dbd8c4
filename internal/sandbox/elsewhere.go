package sandbox

import (
	"context"
	"errors"
	"sync/atomic"
)

// ErrElsewhere says that something needs a sandbox, and that this process owns a run whose workers make them.
var ErrElsewhere = errors.New("the owner of a run with workers makes no sandbox")

type elsewhereKey struct{}

// Elsewhere returns the context of a process that makes no sandbox. [LeftToWorkers] sets left.
func Elsewhere(ctx context.Context, left *atomic.Bool) context.Context {
	return context.WithValue(ctx, elsewhereKey{}, left)
}

// LeftToWorkers reports whether the caller must leave out what needs a sandbox. If so, it notes that only the
// workers will know whether the job can be played.
func LeftToWorkers(ctx context.Context) bool {
	left, elsewhere := ctx.Value(elsewhereKey{}).(*atomic.Bool)
	if elsewhere {
		left.Store(true)
	}
	return elsewhere
}

// UnfitError says that a machine cannot make the sandboxes of a job. Another worker may.
type UnfitError struct{ Err error }

func (e UnfitError) Error() string { return e.Err.Error() }
func (e UnfitError) Unwrap() error { return e.Err }
