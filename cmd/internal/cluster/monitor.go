package cluster

import (
	"context"
	"sync"
	"time"
)

// monitor is a lock whose holders can wait for a condition.
type monitor struct {
	mu sync.Mutex
	// changed is closed at the next change. It is nil if nobody waits.
	changed chan struct{}
}

// change calls f under the lock, and wakes all who wait.
func (m *monitor) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
}

// await calls holds under the lock after each change, until it returns true or ctx ends.
func (m *monitor) await(ctx context.Context, holds func() bool) error {
	for ctx.Err() == nil {
		m.mu.Lock()
		if m.changed == nil {
			m.changed = make(chan struct{})
		}
		changed := m.changed
		done := holds()
		m.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// alarm ends a sleep early. Its capacity is one value.
type alarm chan struct{}

func (a alarm) ring() {
	select {
	case a <- struct{}{}:
	default:
	}
}

// sleep reports whether ctx goes on. early may be nil.
func sleep(ctx context.Context, d time.Duration, early <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-early:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
