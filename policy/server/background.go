package server

import (
	"context"
	"sync"
	"time"
)

// background owns the goroutines that watch servers and send abort requests. It ends them at Close.
type background struct {
	// ctx ends at stop.
	ctx    context.Context
	cancel context.CancelFunc
	// mu keeps a goroutine from starting after stop has begun to wait. No other lock is taken under it.
	mu      sync.Mutex
	running sync.WaitGroup
}

func newBackground() *background {
	ctx, cancel := context.WithCancel(context.Background())
	return &background{ctx: ctx, cancel: cancel}
}

// spawn runs f in a goroutine, unless stop was called. It reports whether f runs.
func (b *background) spawn(f func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ctx.Err() != nil {
		return false
	}
	b.running.Go(f)
	return true
}

// stop cancels the context of the goroutines, and waits until all have returned.
func (b *background) stop() {
	b.mu.Lock()
	b.cancel()
	b.mu.Unlock()
	b.running.Wait()
}

// sleep waits for d and returns the error of ctx.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}
