package chatapi

import (
	"context"
	"slices"
	"sync"
	"time"
)

// pace spreads requests over time. It allows no bursts, because APIs enforce a limit per minute
// over shorter times too.
type pace struct {
	requests, tokens int // per minute; 0 is no limit

	mu   sync.Mutex
	next time.Time // the first time that no request has taken
	held time.Time // the server wants no request before it
}

// wait returns when a request of this many tokens may be sent.
func (p *pace) wait(ctx context.Context, tokens int) error {
	for {
		p.mu.Lock()
		at := latest(time.Now(), p.next, p.held)
		p.next = at.Add(max(share(1, p.requests), share(tokens, p.tokens)))
		p.mu.Unlock()
		select {
		case <-time.After(time.Until(at)):
		case <-ctx.Done():
		}
		p.mu.Lock()
		held := p.held.After(at)
		p.mu.Unlock()
		if !held || ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// charge counts tokens that a request has used beyond those for which it has waited.
func (p *pace) charge(tokens int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next = p.next.Add(share(max(0, tokens), p.tokens))
}

// hold keeps all requests back for a time.
func (p *pace) hold(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held = latest(p.held, time.Now().Add(d))
}

func share(n, perMinute int) time.Duration {
	if perMinute == 0 {
		return 0
	}
	return time.Duration(float64(time.Minute) * float64(n) / float64(perMinute))
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
