package engine

import (
	"context"
	"errors"

	"focus/internal/batch/events"
	"focus/internal/resume/outside"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// restarts reports whether a group must be played again from its start: the files of a logged branch point are lost, a
// reward needs the live environments, or a standstill has hit a reward. The restart happens when the group's last result
// has arrived. The log then answers all that is still valid.
func (e *engine) restarts(ctx context.Context, a *openGroup, p workResult) bool {
	if f := p.result.Failure; f != nil && errors.Is(f, replies.ErrStale) {
		a.stale = true
	}
	if !a.stale && a.needsEnv(new(p.result.End().State)) {
		a.stale = true
		a.tries.forEnv++
	}
	// The search must not see such a rollout. It would take its reward for missing, and sample what nobody needs.
	if !a.stale && a.lostToStandstill(new(p.result.End().State)) {
		a.stale = true
		a.tries.forStandstill++
	}
	a.playing--
	if a.stale && a.playing == 0 {
		e.restart(ctx, a)
	}
	return a.stale
}

// restart discards the tree of a task, and begins a new one. No expansion of the old tree may be playing.
func (e *engine) restart(ctx context.Context, a *openGroup) {
	e.forget(a)
	e.admit(ctx, a.search.Tree().Task, a.tries)
}

// forget discards a group with its sessions and its counts, without handing its task back to the feed.
func (e *engine) forget(a *openGroup) {
	delete(e.open, a)
	a.release()
	a.observer.Observe(events.Forgotten{})
}

// discardSpent deletes the saved files of the checkpoints from which the search will not start again. It keeps
// them after a stop or a failure, because a resumed run may then choose otherwise.
func (e *engine) discardSpent(ctx context.Context, a *openGroup) {
	if !e.Strategy.Inner() || !a.search.Exhausted() || ctx.Err() != nil || a.failure(a.search.Tree()) != nil {
		return
	}
	for n := range a.search.Tree().Nodes() {
		if n.Pending == 0 {
			outside.Discard(n.State.Workspace)
		}
	}
}

// takeLeftBehind takes the sessions out of the checkpoints that repeated rewinds have left behind. Otherwise a task
// would hold a session for each turn of each branch. The caller discards them. After a stop or a failure they stay,
// because a resumed run may choose otherwise.
func (e *engine) takeLeftBehind(ctx context.Context, a *openGroup) (spent []rollout.State) {
	if ctx.Err() != nil || a.judgeFailure != nil || a.failure(a.search.Tree()) != nil {
		return nil
	}
	return takeSessions(a.search.LeftBehind())
}
