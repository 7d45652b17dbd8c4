package engine

import (
	"context"
	"fmt"

	"focus/agent"
	"focus/internal/resume/outside"
	"focus/rollout"
	"focus/search"
)

// serveWaiting starts the work for which a search waits, if any: the next round of a user's code, or the
// search for mistakes.
func (e *engine) serveWaiting(ctx context.Context, a *openGroup) {
	_, isBareFunc := a.search.Waiting().(*search.FuncRun)
	switch {
	case a.search.Waiting() == nil || e.gaveUp != nil:
	case a.planner != nil:
		e.plan(ctx, a)
	case isBareFunc:
		// Only the traits tell, before a tree is opened, whether the function reads rewards or needs a memory.
		e.gaveUp = fmt.Errorf("search %s: the allocator opens a search.Func, but lacks its traits: let its method Traits begin with those of the Func", e.Strategy.Name)
	default:
		e.findMistakes(ctx, a)
	}
}

// inBackground runs work for a tree on another goroutine, while the engine goes on with the other trees. The work counts as
// slots rollouts of the concurrency. The function that work returns then runs on the engine's goroutine.
func (e *engine) inBackground(slots int, work func() (then func())) {
	e.inFlight += slots
	go func() { e.results <- workResult{slots: slots, then: work()} }()
}

// takeSessions takes the sessions out of checkpoints from which the search will not start again.
func takeSessions(nodes []*search.Node) (spent []rollout.State) {
	for _, n := range nodes {
		if s := &n.State; s.Env != nil || s.Workspace != nil {
			spent = append(spent, *s)
			s.Env = nil
			s.Workspace = nil
		}
	}
	return spent
}

// discardAll closes sessions, and deletes their saved files.
func discardAll(spent []rollout.State) {
	for _, s := range spent {
		outside.Discard(s.Workspace)
		agent.Release(s)
	}
}
