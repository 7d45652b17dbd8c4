package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"focus/cmd/internal/run/tally"
	"focus/dataset"
	"focus/internal/blame"
	"focus/internal/figures"
	"focus/internal/replay"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// active is a search that has begun and is not finished.
type active struct {
	*source
	search      *search.Search
	count       *tally.Counters
	order       order
	given       givenStart
	times       times
	queued      bool // in ready
	neverScored bool // see [Config.NeverScored]
	// playing counts its expansions without a result. stale says that it starts no more, because it will
	// be played again from its start; see [engine.restarts].
	playing int
	stale   bool
	// number is higher for a tree that began later.
	number int
	// idle has its idle sessions by the tickets that left them. Those of the first knownNodes nodes know their node.
	idle       map[int]*idleSession
	knownNodes int
	// outage is the failure for which the group is handed back, or nil.
	outage error
	// judgeOutage is the outage of the judge that names mistakes, or nil.
	judgeOutage *rollout.Failure
	// judgeFailure is any other failure of that judge, or nil.
	judgeFailure *rollout.Failure
	// findings has the failed rollouts that were examined for their mistakes.
	findings findings
	// planner is nil unless a user's code searches. hasFailure says that a rollout or its reward has failed.
	planner    planner
	tries      planTries
	hasFailure bool
	// results are those of its [Group].
	results Results
	// described is the finished tree with its credit, unless describeErr is set. After creditFailure it trains nothing.
	described     dataset.Tree
	describeErr   error
	creditFailure *rollout.Failure
	creditCall    CreditCall
	// rows are set when a teacher has scored them, and teacherErr says why it has not.
	rows       *dataset.Rows
	teacherErr error
}

// played is what a goroutine reports to the engine: the result of an expansion, or the end of [engine.beside].
type played struct {
	group  *active
	result search.Result
	// origin is the [originOf] the expansion.
	origin figures.Rollout
	// way is the time from the root to its end.
	way way
	// kept is the session that it has left, or nil.
	kept *replay.Kept
	// then takes the place of all that, and slots is what its work has held.
	then  func()
	slots int
}

// admit starts the search of a task.
func (e *engine) admit(ctx context.Context, task rollout.Task, tries planTries) {
	from := e.sources[task.Source]
	s, err := search.New(search.NewTree(e.Seed.Tree(task), task), e.Strategy, search.Config{Seed: string(e.Seed), Bound: from.Bound})
	e.gaveUp = cmp.Or(e.gaveUp, err)
	if e.gaveUp != nil || e.stopped() {
		e.feed.Done(task.Key(), ErrDropped)
		return
	}
	a := &active{source: from, search: s, count: e.Count.Begin(task.Source), neverScored: e.NeverScored != nil && e.NeverScored(task)}
	e.open[a] = true
	e.admitted++
	a.number = e.admitted
	if s.Done() {
		// The limits of the search do not allow a single expansion.
		e.finish(ctx, a)
		return
	}
	// Such a search grows another tree if its results arrive in another order, so the order is logged.
	if e.Strategy.DependsOnTime() {
		a.order.log = e.Log
		a.order.task = task.Key()
	}
	a.planner, _ = s.Waiting().(planner)
	a.tries = tries
	e.serveWaiting(ctx, a)
	e.enqueue(a)
}

// receive takes a result that has arrived.
func (e *engine) receive(ctx context.Context, p played) {
	a := p.group
	e.inFlight -= max(1, p.slots)
	if p.then != nil {
		p.then()
		return
	}
	a.openings.moved = time.Now()
	a.times.record(p.result.Ticket, p.way)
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

// apply adds a result to its tree, and finishes the tree after the last one.
func (e *engine) apply(ctx context.Context, a *active, p played) {
	r := p.result
	end := r.End().State
	a.count.Rollout(end, r.Failure)
	if end.Done() {
		a.count.Notes(ctx, &end, e.decode, a.tools(end.Task))
	}
	a.count.Reached(r.Path)
	// A cancelled rollout and a branch that has not reproduced its parent say nothing about the infrastructure.
	if end.Reason() != rollout.StopCancelled && !tally.Dropped(r.Failure) {
		e.recordResult(a, &a.breaker.Plays, &a.results.Plays, r.Failure)
	}
	if r.Failure == nil {
		e.successes.Add(1)
	}
	if !a.scorer.together() {
		e.countReward(a, end, p.origin)
	}
	if err := a.search.Apply(r); err != nil {
		e.gaveUp = err // the search never ends, so its tree is dropped
		return
	}
	e.advance(ctx, a)
}

// advance starts what a search needs next, or finishes its tree.
func (e *engine) advance(ctx context.Context, a *active) {
	e.evictUnneeded(a)
	if !a.search.Done() {
		e.discardSpent(ctx, a)
		e.serveWaiting(ctx, a)
		e.enqueue(a)
		return
	}
	if a.planner != nil {
		a.planner.Finish()
		a.breaker.Searches.succeed(1)
		a.results.Searches.succeed(1)
	}
	e.finish(ctx, a)
}

// countReward counts the reward of a rollout, if it has ended and can have one.
func (e *engine) countReward(a *active, s rollout.State, origin figures.Rollout) {
	if !s.Done() || !s.Reason().Scored() {
		return
	}
	origin.Scored = true // the counters note a missing reward themselves
	origin.Hinted = s.Hint != nil
	if role := origin.Role(); role != figures.Counted {
		a.count.RewardApart(role, s, e.Strategy.SolvedAbove())
	} else {
		a.count.Reward(s, e.Strategy.SolvedAbove())
		a.count.Limit(s, a.can.MaxSteps)
		if a.DropsEnvReward {
			a.count.UnusedReward(s)
		}
	}
	for _, p := range s.Parts {
		if p.Failure == nil && p.Value != nil {
			a.workingRewards[p.Name] = true
		}
	}
	e.recordResult(a, &a.breaker.Rewards, &a.results.Rewards, a.rewardFailure(s))
}

// recordResult adds a result to the streaks of the source and of the group, and gives up or writes held groups.
func (e *engine) recordResult(a *active, ofSource, ofGroup *Streak, f *rollout.Failure) {
	a.hasFailure = a.hasFailure || f != nil
	// A task that has never got a reward fails again in each epoch, also on healthy servers. That does not
	// count against the job, unless nothing at all has worked yet.
	if f == nil || !a.neverScored || ofSource.Good == 0 {
		task := a.search.Tree().Task.Key()
		ofSource.add(task, f)
		ofGroup.add(task, f)
	}
	// A missing package fails every rollout, and after a wrong echo no reply can be trusted. One case is enough.
	if e.gaveUp == nil && f != nil && (faultOfJob(f) || errors.Is(f, policy.ErrEcho)) {
		e.gaveUp = &GaveUpError{Last: f}
	}
	if f != nil && errors.Is(f, blame.ErrStillGone) {
		e.gaveUp = cmp.Or(e.gaveUp, error(&GaveUpError{Last: f}))
		e.cancel() // the others would wait as long
	}
	if e.Growth != nil && e.GiveUp.IsDefault {
		a.breaker.Cover(int(e.Count.InFlight.Load()))
	}
	e.gaveUp = cmp.Or(e.gaveUp, a.breaker.Tripped())
	// The owner of a run counts the refusals of all workers.
	if !e.Worker {
		e.gaveUp = cmp.Or(e.gaveUp, a.breaker.TooManyRefusals())
	}
	e.writeDue(a.source)
}

// complete writes a finished group, unless a stop or an outage has cost it a rollout. A group with
// another failure is held back first.
func (e *engine) complete(a *active) {
	delete(e.open, a)
	a.breaker.Groups++
	tree := a.search.Tree()
	a.count.Spread(search.SpreadOf(tree))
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
		// This may be the first sign of a server that is going down. If so, the group must not be written,
		// so that a resumed run plays it again. For a worker, the owner of the run holds it back.
		// Trees that wait for their rewards can exceed the concurrency, and all of them may still end well.
		a.breaker.Hold(a, max(e.Concurrency, int(e.Count.InFlight.Load()), e.inFlight+1))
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
func (e *engine) releaseHeld(verdict func(*Breaker[*active]) error) {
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
func (e *engine) lastVerdict(b *Breaker[*active]) error {
	// A trainer can stop after any batch, also after one that had only the bad row of a source.
	if e.stopped() && b.Groups < brokenSource {
		return b.AtRest()
	}
	return b.AtEnd(max(e.Strategy.Rollouts, e.Strategy.UsualRollouts))
}

// drop releases the tree of a search that is not written.
func (e *engine) drop(a *active) {
	e.countSeconds(a)
	a.release()
	e.handBack(a)
}

// release closes all that a search holds.
func (a *active) release() {
	if a.planner != nil {
		a.planner.Close()
	}
	a.order.release()
	a.given.release()
	release(a.search.Tree())
}

// handBack counts a group that is not written, and hands its task back.
func (e *engine) handBack(a *active) {
	e.Count.End(a.count)
	e.Count.Dropped.Add(1)
	e.feed.Done(a.search.Tree().Task.Key(), cmp.Or(a.outage, ErrDropped))
}

func (e *engine) enqueue(a *active) {
	if !a.queued {
		a.queued = true
		a.times.ready = time.Now()
		e.ready = append(e.ready, a)
	}
}

// cancelled reports whether a second stop cancelled a rollout of the tree.
func cancelled(t *search.Tree) bool {
	for n := range t.Nodes() {
		if n.State.Stop == rollout.StopCancelled {
			return true
		}
	}
	return false
}
