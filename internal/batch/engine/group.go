package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"focus/dataset"
	"focus/internal/batch/events"
	"focus/internal/batch/facts"
	"focus/internal/fault/blame"
	"focus/internal/resume/replay"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// openGroup is the state of a task whose search has begun, until its group is written or dropped.
type openGroup struct {
	*source
	search   *search.Search
	observer events.GroupObserver
	order    order
	given    givenStart
	times    times
	// queued says that the group is in the engine's list of searches that may have an expansion to play.
	queued bool
	// neverScored says that the task was played before and never got a reward; see [Config.NeverScored].
	neverScored bool
	// playing counts the group's expansions that have no result yet. stale says that the group starts no more, because
	// it will be played again from its start; see [engine.restarts].
	playing int
	stale   bool
	// number orders the groups by age: a group that began later has a higher number.
	number int
	// idle has the group's idle sessions, by the ticket of the expansion that left each. The first knownNodes nodes of
	// the tree have been matched with their sessions.
	idle       map[int]*idleSession
	knownNodes int
	// outage is the failure for which the task is handed back to the feed, or nil.
	outage error
	// judgeOutage is the error of an outage of the judge that names mistakes, or nil.
	judgeOutage *rollout.Failure
	// judgeFailure is a failure of the judge of mistakes that is no outage, or nil.
	judgeFailure *rollout.Failure
	// findings says where each failed rollout went wrong, for the rollouts that were examined.
	findings findings
	// planner is the user's code that runs the search, or nil for a built-in search. hasFailure says that a rollout of
	// the group or its reward has failed.
	planner    planner
	tries      planTries
	hasFailure bool
	// memory is what earlier groups have left for this one. written is what its search leaves for later ones.
	memory  Memory
	written Written
	// results counts the good and the failed results of the group; see [Group].Results.
	results Results
	// converted is the finished tree with its advantages, unless convertErr is set. If the estimator has failed,
	// creditFailure says why, and nothing of the tree is trained.
	converted     dataset.Tree
	convertErr    error
	creditFailure *rollout.Failure
	creditCall    CreditCall
	// rows are the training sequences after a teacher has scored them. teacherErr says why the teacher could not.
	rows       *dataset.Rows
	teacherErr error
}

// workResult is what a goroutine reports to the engine: the result of an expansion, or the end of background work from
// [engine.inBackground].
type workResult struct {
	group  *openGroup
	result search.Result
	// expansion is what was played.
	expansion *search.Expansion
	// elapsed is the wall time from the root of the tree to the end of the expansion.
	elapsed pathTime
	// kept is the session that the expansion has left for its continuation, or nil.
	kept *replay.Kept
	// then is set instead of the other fields when background work has ended, and runs on the engine's goroutine. slots
	// is how much of the concurrency that work has held.
	then  func()
	slots int
}

// admit starts the search of a task.
func (e *engine) admit(ctx context.Context, task rollout.Task, tries planTries) {
	from := e.sources[task.Source]
	if from.described == nil {
		from.can = from.Player.Abilities()
		from.described = from.describe()
	}
	s, err := search.New(search.NewTree(e.Seed.Tree(task), task), e.Strategy, search.Config{Seed: string(e.Seed), Bound: from.Bound})
	e.gaveUp = cmp.Or(e.gaveUp, err)
	if e.gaveUp != nil || e.stopped() {
		e.feed.Done(task.Key(), ErrDropped)
		return
	}
	a := &openGroup{source: from, search: s, observer: e.observe(ctx, from, s.Tree()), neverScored: e.NeverScored != nil && e.NeverScored(task)}
	a.memory = e.MemoryOf(task)
	e.open[a] = true
	e.admitted++
	a.number = e.admitted
	if s.Done() {
		// The limits of the search do not allow a single expansion.
		e.finish(ctx, a)
		return
	}
	// The order of results is logged for a search that would grow another tree if they arrived in another order.
	if e.Strategy.DependsOnTime() {
		a.order.log = e.Log
		a.order.task = task.Key()
	}
	a.planner, _ = s.Waiting().(planner)
	a.tries = tries
	e.serveWaiting(ctx, a)
	e.enqueue(a)
}

// receive handles what a goroutine has reported: it frees its slots, and applies the results of the tree
// that are next in order.
func (e *engine) receive(ctx context.Context, p workResult) {
	a := p.group
	e.inFlight -= max(1, p.slots)
	if p.then != nil {
		p.then()
		return
	}
	a.openings.moved = time.Now()
	a.times.record(p.result.Ticket, p.elapsed)
	if p.kept != nil {
		e.keep(a, p.result.Ticket, p.kept)
	} else {
		a.sessions.free(a)
	}
	a.order.arrived = append(a.order.arrived, p)
	if e.restarts(ctx, a, p) {
		return
	}
	for next, ok := a.order.next(ctx, a.search); ok; next, ok = a.order.next(ctx, a.search) {
		e.apply(ctx, a, next)
	}
}

// apply adds the result of an expansion to its tree, and finishes the tree after the last result.
func (e *engine) apply(ctx context.Context, a *openGroup, p workResult) {
	r := p.result
	end := &r.Path[len(r.Path)-1].State
	// The job stops before the rest of the tree is played, and before the breaker can give up with a vaguer error.
	if broken := a.brokenIn(end); broken != nil {
		e.stopFor(ctx, broken)
	}
	e.refuseBrokenMethod(ctx, r.Failure)
	a.observer.Observe(events.Expanded{Path: r.Path, Failure: r.Failure})
	// A cancelled or stopped rollout and a branch that has not reproduced its parent say nothing about the
	// infrastructure.
	if end.Reason() != rollout.StopCancelled && end.Stop != rollout.StopLot && !facts.Dropped(r.Failure) {
		e.recordResult(a, &a.breaker.Plays, &a.results.Plays, r.Failure)
	}
	if r.Failure == nil && end.Stop != rollout.StopLot {
		e.successes.Add(1)
	}
	if !a.scorer.together() {
		e.recordReward(a, end, p.expansion)
	}
	if err := a.search.Apply(r); err != nil {
		// The search can never end after this error, so the job gives up and drops its tree.
		e.gaveUp = err
		return
	}
	e.advance(ctx, a)
}

// advance starts what a search needs next, or finishes its tree.
func (e *engine) advance(ctx context.Context, a *openGroup) {
	e.evictUnneeded(a)
	if !a.search.Done() {
		e.discardSpent(ctx, a)
		e.serveWaiting(ctx, a)
		e.enqueue(a)
		return
	}
	if a.planner != nil {
		a.planner.Finish()
		var err error
		a.written, err = a.planner.Written()
		if err != nil {
			e.failWhole(ctx, a, failureOf(ctx, err, "search"))
			return
		}
		a.breaker.Searches.succeed(1)
		a.results.Searches.succeed(1)
	}
	e.finish(ctx, a)
}

// recordReward tells the observer and the breaker of the reward of a rollout, if it has ended and can have one. x is
// its last expansion.
func (e *engine) recordReward(a *openGroup, s *rollout.State, x *search.Expansion) {
	if !s.Done() || !s.Reason().Scored() {
		return
	}
	a.observer.Observe(events.Rewarded{End: s, Expansion: x})
	if s.Stop == rollout.StopLot {
		return // no reward was called, so it says nothing about whether they work
	}
	for _, p := range s.Parts {
		if p.Failure == nil && p.Value != nil {
			a.workingRewards[p.Name] = true
		}
	}
	e.recordResult(a, &a.breaker.Rewards, &a.results.Rewards, a.rewardFailure(*s))
}

// recordResult counts a good or a failed result for the source and for the group. The job then gives up if too many
// have failed, or writes the held groups that are due.
func (e *engine) recordResult(a *openGroup, ofSource, ofGroup *Streak, f *rollout.Failure) {
	a.hasFailure = a.hasFailure || f != nil
	// A task that has never got a reward fails again in each epoch, also on healthy servers. That does not
	// count against the job, unless nothing at all has worked yet.
	if f == nil || !a.neverScored || ofSource.Good == 0 {
		task := a.search.Tree().Task.Key()
		ofSource.add(task, f)
		ofGroup.add(task, f)
	}
	// One failure of these kinds stops the job. A missing package fails every rollout, and if the server has used
	// another prompt than it was sent, no reply can be trusted.
	if e.gaveUp == nil && f != nil && (faultOfJob(f) || errors.Is(f, policy.ErrEcho)) {
		e.gaveUp = &GaveUpError{Last: f}
	}
	if f != nil && errors.Is(f, blame.ErrStillGone) {
		e.gaveUp = cmp.Or(e.gaveUp, error(&GaveUpError{Last: f}))
		// All rollouts are cancelled, because each would wait as long for the server that is gone.
		e.cancel()
	}
	if e.Growth != nil && e.GiveUp.IsDefault {
		a.breaker.Cover(int(e.gauges.inFlight.Load()))
	}
	e.gaveUp = cmp.Or(e.gaveUp, a.breaker.Tripped())
	// A worker does not give up for refused requests, because the coordinator counts the refusals of all workers.
	if !e.Worker {
		e.gaveUp = cmp.Or(e.gaveUp, a.breaker.TooManyRefusals())
	}
	e.writeDue(a.source)
}

// complete writes a finished group, unless a stop or an outage has cost it a rollout. A group with
// another failure is held back first.
func (e *engine) complete(a *openGroup) {
	delete(e.open, a)
	a.breaker.Groups++
	tree := a.search.Tree()
	starved, _ := a.search.Starved()
	a.observer.Observe(events.Completed{Starved: starved})
	switch f := cmp.Or(a.judgeOutage, a.creditFailure, a.failure(tree), a.judgeFailure); {
	case cancelled(tree):
		e.drop(a)
	case f != nil && playedAgain(f) && e.OutageWait.Limit >= 0:
		// An outage hits long rollouts more often than short ones, so the rest of the group would be a
		// biased sample. The task is handed back and played again.
		e.lost = GaveUpError{Lost: e.lost.Lost + 1, Last: f}
		a.outage = f
		e.drop(a)
	case f != nil && !a.neverScored && (!e.Worker || e.gaveUp != nil):
		// The group is held back, because its failure may be the first sign of a server that is going down. In that
		// case it must not be written, so that a resumed run plays it again. On many machines, the coordinator holds it
		// back. The margin includes the trees that wait for their rewards: they can exceed the concurrency, and may all
		// still end well.
		margin := max(e.Concurrency, int(e.gauges.inFlight.Load()), e.inFlight+1)
		if e.Streamed != nil && e.Streamed(tree.Task) {
			margin = 0
		}
		a.breaker.Hold(a, margin)
		e.writeDue(a.source)
	default:
		e.write(a)
	}
}

func (e *engine) writeDue(s *source) {
	if e.gaveUp == nil {
		for _, a := range s.breaker.Due() {
			e.write(a)
		}
	}
}

// releaseHeld writes the groups that are held back when nothing plays. If the job gave up or was stopped, it
// drops them: their servers may have been stopped too, and a resumed run plays them again.
// The job gives up if verdict returns an error for a source.
func (e *engine) releaseHeld(verdict func(*Breaker[*openGroup]) error) {
	for _, s := range e.sources {
		if !e.Worker {
			e.gaveUp = cmp.Or(e.gaveUp, verdict(s.breaker))
		}
	}
	end := e.write
	if e.gaveUp != nil || e.stopped() {
		end = e.drop
	}
	for _, s := range e.sources {
		for _, a := range s.breaker.All() {
			end(a)
		}
	}
}

// lastVerdict decides whether a source ends the run with an error.
func (e *engine) lastVerdict(b *Breaker[*openGroup]) error {
	// A stopped run with few groups is judged leniently. A trainer can stop after any batch, also after one that had
	// only the bad row of a source.
	if e.stopped() && b.Groups < minBrokenGroups {
		return b.AtRest()
	}
	return b.AtEnd(max(e.Strategy.Rollouts, e.Strategy.UsualRollouts))
}

// drop discards a group that is not written: it closes its sessions, and hands its task back to the feed.
func (e *engine) drop(a *openGroup) {
	a.reportSeconds()
	a.release()
	e.handBack(a)
}

// release closes the sessions of a group, and ends the user's code that searches for it.
func (a *openGroup) release() {
	if a.planner != nil {
		a.planner.Close()
	}
	a.order.release()
	a.given.release()
	release(a.search.Tree())
}

// handBack hands the task of a group that is not written back to the feed.
func (e *engine) handBack(a *openGroup) {
	a.observer.Observe(events.Dropped{})
	e.feed.Done(a.search.Tree().Task.Key(), cmp.Or(a.outage, ErrDropped))
}

func (e *engine) enqueue(a *openGroup) {
	if !a.queued {
		a.queued = true
		a.times.ready = time.Now()
		e.ready = append(e.ready, a)
	}
}

// cancelled reports whether a rollout of the tree was cancelled, as after a second Ctrl-C or at the end
// of the time to drain.
func cancelled(t *search.Tree) bool {
	for n := range t.Nodes() {
		if n.State.Stop == rollout.StopCancelled {
			return true
		}
	}
	return false
}
