package standstill

import (
	"context"

	"focus/internal/host/ctxsync"
)

// Memo is a [ctxsync.Memo] for work with a time limit, such as the run of a reference solution. Such a result decides
// the rewards of all later rollouts of its task, so it is not enough that the engine repeats the one that has asked.
type Memo[K comparable, V any] struct {
	memo ctxsync.Memo[K, V]
	// unwatched makes each wait a standstill, for tests.
	unwatched bool
}

// Get is [ctxsync.Memo.Get], but it calls compute again after a standstill. permanent must be false for [Err].
func (m *Memo[K, V]) Get(ctx context.Context, key K, compute func() (V, error), permanent func(error) bool) (V, error) {
	return m.memo.Get(ctx, key, func() (V, error) { return m.computeUndisturbed(ctx, compute) }, permanent)
}

func (m *Memo[K, V]) computeUndisturbed(ctx context.Context, compute func() (V, error)) (V, error) {
	watcher := NewWatcher()
	if !m.unwatched {
		stop := watcher.Start(nil)
		defer stop()
	}
	for repeats := 0; ; repeats++ {
		check := watcher.FromNow()
		value, err := compute()
		if check() == nil {
			return value, err
		}
		if repeats == MaxRepeats || ctx.Err() != nil {
			var none V
			return none, Err
		}
	}
}
