package server

import (
	"context"
	"time"
)

// pause implements [policy.Abilities.Pause]. It aborts the running requests, so that it need not wait
// for the longest reply. A server without a route for that finishes them.
func (p *Policy) pause(ctx context.Context) (resume func(), err error) {
	p.pausing.Add(1)
	shut := make(chan error)
	go func() { shut <- p.sending.Shut(ctx) }()
	// An abort can overtake its request, so it is repeated.
	for wait := time.Millisecond; ; wait = max(tick/4, 2*wait) {
		select {
		case <-time.After(wait):
			p.abortAll()
		case err := <-shut:
			if p.pausing.Add(-1); err != nil {
				return nil, err
			}
			p.paused.Store(true)
			return func() { p.paused.Store(false); p.sending.Open() }, nil
		}
	}
}

func (p *Policy) abortAll() {
	for _, r := range p.all() {
		for id := range r.running.Range {
			p.abort(r, r.found.Load(), id.(string))
		}
	}
}

// awaitNoPause keeps checks away from servers that may sleep or have half of their weights.
func (p *Policy) awaitNoPause(ctx context.Context) error {
	for p.paused.Load() && sleep(ctx, tick) == nil {
	}
	return ctx.Err()
}
