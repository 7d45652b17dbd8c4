package engine

import (
	"context"

	"focus/agent"
	"focus/internal/resume/outside"
	"focus/rollout"
	"focus/search"
)

// serveWaiting starts the work for which a search waits, if any: the next round of a user's code, or the
// search for mistakes.
func (e *engine) serveWaiting(ctx context.Context, a *openGroup) {
	switch {
	case a.search.Waiting() == nil || e.gaveUp != nil:
	case a.planner != nil:
		e.plan(ctx, a)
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
