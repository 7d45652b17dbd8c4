package engine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"focus/agent"
	"focus/internal/batch/events"
	"focus/internal/fault/throttle"
	"focus/internal/host/account"
	"focus/rollout"
	"focus/search"
)

// planner runs a search that a user has written. It gets each round of expansions from the user's code.
type planner interface {
	search.Waiter
	// Plan gets the next round from the user's code, and returns the number of its expansions. turns is the most turns
	// that a rollout can have. After an error Plan can be called again, unless Diverged reports that the code has made
	// other choices than the tree has.
	Plan(ctx context.Context, with Access, turns int) (picks int, err error)
	Diverged() bool
	// LeftBehind returns the nodes that the user's search has given up in the last call of Plan.
	LeftBehind() []*search.Node
	// ReadOutcomes reports whether the user's search has read a reward or a value.
	ReadOutcomes() bool
	// Hindsight reports whether the user's search has read an outcome, and then forked a rollout that had already gone
	// on, without `apart`. Such a fork biases the advantages.
	Hindsight() bool
	// Finish logs the decisions of the search for a complete tree. Close ends the user's code, and can be called twice.
	// Neither waits.
	Finish()
	Close()
	// Written returns what the search leaves for later groups. Call it after Finish. An error fails the search.
	Written() (Written, error)
}

// planTries counts the retries and the restarts of a task's search, over all trees that were begun for the task.
type planTries struct {
	retries, restarts int
	// forEnv counts the trees that were played again because a reward needed the live environment; see
	// [openGroup.needsEnv].
	forEnv int
	// forStandstill counts the trees that were played again because a standstill has hit a reward.
	forStandstill int
}

// planBranch is the branch name under which the log keeps the decisions of a user's search.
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

// plan asks a user's search for its next round of expansions, on another goroutine.
func (e *engine) plan(ctx context.Context, a *openGroup) {
	if ctx.Err() != nil {
		// The run is cancelled, and drops the group when it ends.
		return
	}
	isFirst := a.search.Tree().Len() == 1
	slots := 1
	if isFirst {
		// A new search reserves slots for its first round, but at most a quarter of the concurrency. With only one
		// slot, a tree would begin for each free slot, and all would hold their sessions while they take turns. With
		// all slots of its round, one slow search could stop the job.
		slots = max(1, min(cmp.Or(e.firstRound, e.concurrency()), e.concurrency()/4))
	}
	e.reserved += slots - 1
	e.inBackground(slots, func() func() {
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
			// The time is set here, because enqueue does not set it for a search that is still in the
			// list of ready ones.
			a.times.ready = time.Now()
			e.advance(ctx, a)
		}
	})
}

// planAttempts asks a user's search for its next round. It retries after a failure, by the same rules as for a rollout.
func (e *engine) planAttempts(ctx context.Context, a *openGroup) (picks int, err error) {
	ctx = account.With(ctx, &a.times.shared)
	defer account.Begin(ctx, account.Methods).End()
	log := e.Log.Answers(ctx, a.search.Tree().Task.Key(), planBranch)
	turns, _ := a.Player.Bounds(rollout.State{}, 0)
	r := retrier{limit: e.Retries, used: a.tries.retries, isFinal: permanent, onRetry: func(error) { a.observer.Observe(events.Retried{}) }}
	last := r.run(ctx, func(ctx context.Context) error {
		picks, err = a.planner.Plan(ctx, e.accessTo(a, log), turns)
		if a.planner.Diverged() {
			// A retry cannot help a search that has diverged from its tree. Only a new tree can.
			return nil
		}
		return err
	})
	a.tries.retries = r.used
	return picks, cmp.Or(last, err)
}

// releaseLeftBehind closes the sessions of the nodes that a user's search has given up. After a stop or a failure their
// saved files stay, because a resumed run may choose otherwise.
func (a *openGroup) releaseLeftBehind(ctx context.Context) {
	spent := takeSessions(a.planner.LeftBehind())
	if ctx.Err() == nil && !a.hasFailure {
		discardAll(spent)
		return
	}
	for _, s := range spent {
		agent.Release(s)
	}
}

// planFailed handles the error of a user's search: the task is handed back, gets a new tree, or ends with
// one failed rollout.
func (e *engine) planFailed(ctx context.Context, a *openGroup, err error) {
	switch f, broken := a.failure(a.search.Tree()), e.brokenInTree(a.source, a.search.Tree()); {
	case ctx.Err() != nil:
		// The run is cancelled, and drops the group when it ends.
	case broken != nil:
		// The user's search may have failed only because a rollout has no reward.
		e.dropBroken(ctx, a, broken)
	case f != nil && playedAgain(f) && e.OutageWait.Limit >= 0:
		// The user's search may have failed only because an outage has cost it a reward, so the task is handed back.
		e.complete(a)
	case a.planner.Diverged() && a.tries.restarts < throttle.MaxFreeRetries:
		a.tries.restarts++
		e.restart(ctx, a)
	default:
		e.failWhole(ctx, a, failureOf(ctx, err, "search"))
	}
}

// failWhole replaces the tree of a failed search by one failed rollout. The tree has only the rollouts that the user's
// code happened to reach, so neither a trainer nor an evaluation may take them for the result of the search.
func (e *engine) failWhole(ctx context.Context, old *openGroup, f *rollout.Failure) {
	e.forget(old)
	tree := old.search.Tree()
	// The search may have broken only because a rollout has failed, which is no fault of its code.
	if old.failure(tree) == nil {
		e.refuseBrokenMethod(ctx, f)
	}
	end := rollout.State{Task: tree.Task, Branch: "0"}.Ended(rollout.StopFailed, f)
	path := []search.Checkpoint{{State: end}}
	s, err := search.New(search.NewTree(tree.ID, tree.Task), search.Group{Size: 1}.Strategy(), search.Config{})
	if err == nil {
		x, _ := s.Next()
		err = s.Apply(search.Result{Ticket: x.Ticket, Path: path, Attempt: old.tries.retries + 1, Failure: f})
	}
	if err != nil {
		e.gaveUp = errors.Join(e.gaveUp, err)
		e.feed.Done(tree.Task.Key(), ErrDropped)
		return
	}
	a := &openGroup{source: old.source, search: s, planner: old.planner, observer: e.observe(ctx, old.source, s.Tree()), neverScored: old.neverScored}
	a.memory = old.memory
	a.observer.Observe(events.TryFailed{Failure: f})
	a.observer.Observe(events.Expanded{Path: path, Failure: f})
	e.recordResult(a, &a.breaker.Searches, &a.results.Searches, f)
	e.open[a] = true
	e.finish(ctx, a)
}
