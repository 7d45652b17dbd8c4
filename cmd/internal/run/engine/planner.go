package engine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"focus/agent"
	"focus/internal/account"
	"focus/internal/throttle"
	"focus/rollout"
	"focus/search"
)

// planner is a selector that gets each round from a user's code.
type planner interface {
	search.Waiter
	// Plan gets the next round, and returns the number of its picks. turns is the most that a rollout can have.
	// After an error it can be called again, unless Diverged reports that the code no longer wants this tree.
	Plan(ctx context.Context, with Access, turns int) (picks int, err error)
	Diverged() bool
	// LeftBehind returns the nodes that the code has given up in the last call of Plan.
	LeftBehind() []*search.Node
	// ReadOutcomes reports whether the code has read a reward or a value.
	ReadOutcomes() bool
	// Hindsight reports whether it has then forked a rollout that had gone on already, without `apart`.
	Hindsight() bool
	// Finish logs the decisions for a whole tree. Close ends the code, and can be called twice. Neither waits.
	Finish()
	Close()
}

// planTries counts the failures of a task's planner, over all its trees.
type planTries struct {
	retries, restarts int
	// forEnv counts the trees that were given up because of [active.needsEnv].
	forEnv int
}

// planBranch names the decisions of a planner in the log.
const planBranch = "search"

// needsEarlyRewards reports whether each rollout must get its rewards when it ends.
func needsEarlyRewards(s search.Strategy) bool {
	return slices.ContainsFunc(s.Passes, func(p search.Pass) bool {
		if own, ok := p.Allocator.(interface{ ReadsRewards() bool }); ok {
			return own.ReadsRewards()
		}
		return p.Allocator.Traits().OutcomeAdaptive
	})
}

// plan gets the next round of a search.
func (e *engine) plan(ctx context.Context, a *active) {
	if ctx.Err() != nil {
		return // the group is dropped at the end of the run
	}
	isFirst := a.search.Tree().Len() == 1
	slots := 1
	if isFirst {
		// With one slot, a tree would begin for each free slot, and all would hold their sessions while they take turns.
		// With all slots of its round, one slow search could stop the job.
		slots = max(1, min(cmp.Or(e.firstRound, e.concurrency()), e.concurrency()/4))
	}
	e.reserved += slots - 1
	e.beside(slots, func() func() {
		picks, err := e.planAttempts(ctx, a)
		if err == nil {
			a.releaseLeftBehind(ctx)
		}
		return func() {
			e.reserved -= slots - 1
			if err != nil {
				e.planFailed(ctx, a, err)
				return
			}
			if isFirst && picks > 0 {
				e.firstRound = picks
			}
			e.evictAt(a, a.planner.LeftBehind())
			a.search.Resume()
			a.times.ready = time.Now() // the search may still be in the list of ready ones
			e.advance(ctx, a)
		}
	})
}

// planAttempts asks the planner, and tries again by the rules for a rollout.
func (e *engine) planAttempts(ctx context.Context, a *active) (picks int, err error) {
	ctx = account.With(ctx, &a.times.shared)
	defer account.Begin(ctx, account.Methods).End()
	log := e.Log.Answers(ctx, a.search.Tree().Task.Key(), planBranch)
	turns, _ := a.Player.Bounds(rollout.State{}, 0)
	r := retrier{limit: e.Retries, used: a.tries.retries, isFinal: permanent, onRetry: func(error) { a.count.Retry() }}
	last := r.run(ctx, func(ctx context.Context) error {
		picks, err = a.planner.Plan(ctx, e.accessTo(a, log), turns)
		if a.planner.Diverged() {
			return nil // only a new tree can help
		}
		return err
	})
	a.tries.retries = r.used
	return picks, cmp.Or(last, err)
}

// releaseLeftBehind closes the sessions of the nodes that the planner has given up. After a stop or a failure their
// saved files stay, because a resumed run may choose otherwise.
func (a *active) releaseLeftBehind(ctx context.Context) {
	spent := takeSessions(a.planner.LeftBehind())
	if ctx.Err() == nil && !a.hasFailure {
		discardAll(spent)
		return
	}
	for _, s := range spent {
		agent.Release(s)
	}
}

// planFailed ends a tree whose planner cannot go on.
func (e *engine) planFailed(ctx context.Context, a *active, err error) {
	switch f := a.failure(a.search.Tree()); {
	case ctx.Err() != nil: // the group is dropped at the end of the run
	case f != nil && playedAgain(f) && e.OutageWait.Limit >= 0:
		// The code may have failed only because an outage has cost it a reward, so the task is handed back.
		e.complete(a)
	case a.planner.Diverged() && a.tries.restarts < throttle.MaxFreeRetries:
		a.tries.restarts++
		e.restart(ctx, a)
	default:
		e.failWhole(ctx, a, failureOf(ctx, err, "search"))
	}
}

// failWhole puts one failed rollout in the place of a tree. Its rollouts so far are those that the code happened to
// reach, so neither a trainer nor an evaluation may take them for the result of the search.
func (e *engine) failWhole(ctx context.Context, old *active, f *rollout.Failure) {
	e.forget(old)
	tree := old.search.Tree()
	end := rollout.State{Task: tree.Task, Branch: "0"}.Ended(rollout.StopFailed, f)
	s, err := search.New(search.NewTree(tree.ID, tree.Task), search.Group{Size: 1}.Strategy(), search.Config{})
	if err == nil {
		x, _ := s.Next()
		err = s.Apply(search.Result{Ticket: x.Ticket, Path: []search.Checkpoint{{State: end}}, Attempt: old.tries.retries + 1, Failure: f})
	}
	if err != nil {
		e.gaveUp = errors.Join(e.gaveUp, err)
		e.feed.Done(tree.Task.Key(), ErrDropped)
		return
	}
	a := &active{source: old.source, search: s, planner: old.planner, count: e.Count.Begin(tree.Task.Source), neverScored: old.neverScored}
	a.count.Failure(tree.Task, f)
	a.count.Rollout(end, f)
	e.recordResult(a, &a.breaker.Searches, &a.results.Searches, f)
	e.open[a] = true
	e.finish(ctx, a)
}
