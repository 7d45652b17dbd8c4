package gateway

import (
	"context"
	"sync"
)

// gate lets HTTP handlers into a session until a context ends, limits how many work at once, and waits for them at
// the end. It is safe for concurrent use.
type gate struct {
	ctx context.Context
	// slots has an element for each handler that is at work. The two gates of a session share the channel.
	slots    chan struct{}
	handlers sync.WaitGroup

	// mu keeps a handler from entering while [gate.close] begins to wait.
	mu     sync.Mutex
	closed bool
}

// enter reports whether a handler may begin. If so, the handler must call [gate.leave] when it returns.
func (g *gate) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed || g.ctx.Err() != nil {
		return false
	}
	g.handlers.Add(1)
	return true
}

func (g *gate) leave() { g.handlers.Done() }

// takeSlot waits until a slot is free. It returns false if the gate's context ends first. After true, the handler
// must call [gate.freeSlot].
func (g *gate) takeSlot() bool {
	select {
	case g.slots <- struct{}{}:
		return true
	case <-g.ctx.Done():
		return false
	}
}

func (g *gate) freeSlot() { <-g.slots }

// close lets no further handler in, and waits until all handlers have left.
func (g *gate) close() {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.handlers.Wait()
}
