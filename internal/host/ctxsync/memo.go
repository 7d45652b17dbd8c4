package ctxsync

import (
	"context"
	"sync"
)

// Memo keeps a value or a permanent error for each key, for work that is slow and can fail, such as the build of an
// image. The zero value is ready, and it is safe for concurrent use.
type Memo[K comparable, V any] struct {
	entries sync.Map
}

type entry[V any] struct {
	// lock is a channel, so that a caller can stop waiting for it.
	lock  chan struct{}
	known bool
	value V
	err   error
}

// Get returns what compute has returned for the key. One caller at a time computes, and the others wait for it.
// An error is kept only if permanent reports true for it. After any other error the next caller tries again.
func (m *Memo[K, V]) Get(ctx context.Context, key K, compute func() (V, error), permanent func(error) bool) (V, error) {
	stored, _ := m.entries.LoadOrStore(key, &entry[V]{lock: make(chan struct{}, 1)})
	e := stored.(*entry[V])
	select {
	case e.lock <- struct{}{}:
		defer func() { <-e.lock }()
	case <-ctx.Done():
		var none V
		return none, context.Cause(ctx)
	}
	if e.known {
		return e.value, e.err
	}
	e.value, e.err = compute()
	// Work that was cancelled can fail in any way, so its error says nothing about the key.
	e.known = e.err == nil || permanent(e.err) && ctx.Err() == nil
	return e.value, e.err
}
