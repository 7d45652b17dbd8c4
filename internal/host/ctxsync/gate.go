package ctxsync

import (
	"context"
	"math"

	"golang.org/x/sync/semaphore"

	"focus/internal/host/account"
)

// Gate lets many callers pass at once, until one shuts it. To pass takes one slot, and to shut takes all.
type Gate struct{ slots *semaphore.Weighted }

// NewGate returns an open gate.
func NewGate() Gate { return Gate{semaphore.NewWeighted(math.MaxInt32)} }

// Shut lets nobody in, and waits until those inside have left. After an error the gate is open.
func (g Gate) Shut(ctx context.Context) error { return g.slots.Acquire(ctx, math.MaxInt32) }

// Open ends a Shut.
func (g Gate) Open() { g.slots.Release(math.MaxInt32) }

// Pass waits until the gate is open, and calls f inside.
func (g Gate) Pass(ctx context.Context, f func() error) error {
	held := account.Begin(ctx, account.Held)
	err := g.slots.Acquire(ctx, 1)
	held.End()
	if err != nil {
		return err
	}
	defer g.slots.Release(1)
	return f()
}
