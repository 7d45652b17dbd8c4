package engine

import (
	"context"
	"errors"

	"focus/internal/outside"
	"focus/internal/replies"
	"focus/rollout"
)

// restarts reports whether a group is played again from its start, because the files of a logged branch
// point are lost, or a reward needs its environments.
// That happens when its last result has arrived. The log answers all that is still valid.
func (e *engine) restarts(ctx context.Context, a *active, p played) bool {
	if f := p.result.Failure; f != nil && errors.Is(f, replies.ErrStale) {
		a.stale = true
	}
	if !a.stale && a.needsEnv(new(p.result.End().State)) {
		a.stale = true
		a.tries.forEnv++
	}
	a.playing--
	if a.stale && a.playing == 0 {
		e.restart(ctx, a)
	}
	return a.stale
}

// restart begins a new tree for the task of a search in which nothing plays.
func (e *engine) restart(ctx context.Context, a *active) {
	e.forget(a)
	e.admit(ctx, a.search.Tree().Task, a.tries)
}

// forget releases a search with its counts. The feed hears nothing of it.
func (e *engine) forget(a *active) {
	delete(e.open, a)
	a.release()
	e.Count.Cancel(a.count)
}

// discardSpent deletes the saved files of the checkpoints from which the search will not start again. It keeps
// them after a stop or a failure, because a resumed run may then choose otherwise.
func (e *engine) discardSpent(ctx context.Context, a *active) {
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
// as in [engine.discardSpent].
func (e *engine) takeLeftBehind(ctx context.Context, a *active) (spent []rollout.State) {
	if ctx.Err() != nil || a.judgeFailure != nil || a.failure(a.search.Tree()) != nil {
		return nil
	}
	return takeSessions(a.search.LeftBehind())
}
