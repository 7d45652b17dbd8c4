// Package kvslot tells a policy which requests belong to one rollout, and when the rollout has ended. So
// the policy can keep its place in the KV cache of a server between two requests. It never changes what is sampled.
package kvslot

import (
	"context"
	"sync"
)

// Held is what a policy keeps between two requests.
type Held interface{ End() }

// episode is a context, so that it costs one allocation.
type episode struct {
	context.Context
	mu    sync.Mutex
	held  Held
	ended bool
}

type key struct{}

func (e *episode) Value(k any) any {
	if k == (key{}) {
		return e
	}
	return e.Context.Value(k)
}

// Begin returns the context for the requests of a rollout. The caller ends the result. Within an episode
// Begin changes nothing, so the requests of a fold take the place of the conversation that they replace.
func Begin(ctx context.Context) (context.Context, Held) {
	if ctx.Value(key{}) != nil {
		return ctx, nested{}
	}
	return Apart(ctx)
}

// Apart is like Begin for a further conversation of a rollout, which has its own place in the cache.
func Apart(ctx context.Context) (context.Context, Held) {
	e := &episode{Context: ctx}
	return e, e
}

// nested is the result of a Begin within an episode. Only the outer Begin ends the episode.
type nested struct{}

func (nested) End() {}

func (e *episode) End() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.held != nil {
		e.held.End()
	}
	e.held = nil
	e.ended = true
}

// Take returns what the last request has kept, or nil. The caller must end it or give it to Keep.
func Take(ctx context.Context) (h Held) {
	if e, ok := ctx.Value(key{}).(*episode); ok {
		e.mu.Lock()
		defer e.mu.Unlock()
		h = e.held
		e.held = nil
	}
	return h
}

// Keep keeps h until the next request or the end of the episode. It ends h at once if there is no episode,
// or if a request that ran at the same time has already kept something.
func Keep(ctx context.Context, h Held) {
	if e, ok := ctx.Value(key{}).(*episode); ok {
		e.mu.Lock()
		defer e.mu.Unlock()
		if !e.ended && e.held == nil {
			e.held = h
			return
		}
	}
	h.End()
}
