package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// A failure may be the fault of a machine, so its task is played on other workers too. A worker is proven
// for a source once it has delivered a group of that source without a failure.
const (
	// provenTries is the number of proven workers on which a task must fail before it is given up.
	provenTries = 2
	// anyTries is the number of tries after which only proven workers get the task.
	anyTries = 3
)

// failedGroup is a group with a failure that is not written yet.
type failedGroup struct {
	engine.Group
	// from has played this group, and tried has all workers on which the task has failed.
	from  *rundir.Worker
	tried map[*rundir.Worker]bool
	// due says that the breaker no longer holds it back.
	due bool
}

// source has the breaker of a source, and the workers on which one of its tasks has ended well.
type source struct {
	*engine.Breaker[rollout.TaskID]
	proven map[*rundir.Worker]bool
}

// recordResult takes in a worker's group, and reports whether it can be written at once. The caller holds the lock.
func (p *ownerRun) recordResult(m *member, g engine.Group) bool {
	key := g.Task.Key()
	s := p.sources[g.Task.Source]
	f := p.failed[key]
	if f != nil { // the breaker counts the failures of a task once
		g.Results.Plays.Failed, g.Results.Rewards.Failed = 0, 0
		g.Results.Searches.Failed, g.Results.Credit.Failed = 0, 0
		g.Results.Plays.Refused = engine.Refusals{}
	} else {
		s.Groups++
	}
	s.Add(key, g.Results, g.Failure)
	if g.Failure != nil && p.Growth != nil && p.GiveUp.IsDefault {
		s.Cover(p.atOnce())
	}
	p.err = cmp.Or(p.err, s.TooManyRefusals())
	p.lastBusy = time.Now()
	if g.Failure == nil {
		// This group is written, and an earlier one with a failure is forgotten.
		s.proven[m.worker] = true
		return true
	}
	// The task has had no reward in an earlier epoch either, so the task is the likely cause and not the machine.
	if p.tasks[key].neverScored {
		return true
	}
	if f == nil {
		f = &failedGroup{tried: map[*rundir.Worker]bool{}}
		margin := p.atOnce()
		if p.tasks[key].streamed {
			margin = 0
		}
		s.Hold(key, margin)
	}
	// If all tries of a task fail, one of its groups is written. The group from a worker that is known to work shows
	// best what is wrong with the task.
	if f.from == nil || s.proven[m.worker] {
		f.Group = g
		f.from = m.worker
	}
	p.failed[key] = f
	f.tried[m.worker] = true
	if p.tasks[key].holder == m {
		p.release(p.tasks[key])
	}
	return false
}

// atOnce returns how many rollouts the workers may be playing. The caller holds the lock.
func (p *ownerRun) atOnce() (n int) {
	for _, m := range p.live() {
		n += max(p.Concurrency, int(m.Progress.InFlight))
	}
	return n
}

// mayTry reports whether a worker's result for a task would say something new.
func (l *ledger) mayTry(m *member, e *entry) bool {
	f := l.failed[e.Key()]
	if f == nil {
		return true
	}
	s := l.sources[e.Source]
	proven := 0
	for w := range f.tried {
		if s.proven[w] {
			proven++
		}
	}
	if f.tried[m.worker] || proven >= provenTries {
		return false
	}
	// Three machines that all lack a package do not show that the task is bad, so a proven worker still gets it.
	return s.proven[m.worker] || len(f.tried) < anyTries
}

// triedByAll reports whether a task has failed, and no worker is left to try it.
func (l *ledger) triedByAll(e *entry) bool {
	return l.failed[e.Key()] != nil && e.holder == nil && !slices.ContainsFunc(l.live(), func(m *member) bool { return l.mayTry(m, e) })
}

// atRest returns the error with which a breaker gives up while nothing plays.
func (p *ownerRun) atRest() (err error) {
	for _, s := range p.sources {
		err = cmp.Or(err, s.Tripped(), s.AtRest())
		if p.feedEnded {
			err = cmp.Or(err, s.AtEnd(max(p.Strategy.Rollouts, p.Strategy.UsualRollouts)), s.RefusalsAtEnd())
		}
	}
	return err
}

// due returns the groups whose failures are their tasks' own, or the error with which the job gives up.
// The caller holds the lock.
func (p *ownerRun) due(now time.Time) (due []*failedGroup, err error) {
	var triedByAll []*failedGroup
	for key, f := range p.failed {
		if p.triedByAll(p.tasks[key]) {
			triedByAll = append(triedByAll, f)
		}
	}
	// The job is idle if it has workers, but no task that they could play. Then no further result will come
	// that tells a bad task from a bad server.
	if len(triedByAll) < len(p.tasks) || len(p.live()) == 0 {
		p.lastBusy = now
	}
	idle := p.lastBusy.Before(now) && (p.feedEnded || now.Sub(p.lastBusy) >= engine.RestTime)
	for _, s := range p.sources {
		for _, key := range s.Due() {
			if f := p.failed[key]; f != nil { // otherwise another worker has played the task well
				f.due = true
			}
		}
	}
	// A job that stops or gives up writes no group with a failure, so a resumed run plays these tasks again.
	if p.stopping {
		return nil, nil
	}
	for _, f := range triedByAll {
		s := p.sources[f.Task.Source]
		// Tasks of this source have ended well, but never on the worker that has played this group. So that
		// machine is the likely cause, for example if the only worker with the reward's package has left.
		machineSuspected := p.GiveUp.After >= 0 && len(s.proven) > 0 && !s.proven[f.from]
		switch {
		case machineSuspected && idle:
			err = &engine.GaveUpError{InARow: adviser.ReportOf(f.Report).Count.Finished, Last: f.Failure}
		case machineSuspected:
			// The group waits. Its worker may yet prove itself, or another one may join.
		case f.due || idle:
			due = append(due, f)
		}
	}
	if idle {
		err = cmp.Or(p.atRest(), err)
	}
	if p.err != nil || err != nil {
		return nil, err
	}
	return due, nil
}

// writeDueFailures writes the groups with a failure when they are due.
func (p *ownerRun) writeDueFailures(ctx context.Context) {
	for p.await(ctx, func() bool { return len(p.failed) > 0 }) == nil && sleep(ctx, eagerReport, nil) {
		var due []*failedGroup
		var err error
		p.writing.Lock()
		p.change(func() { due, err = p.due(time.Now()) })
		for _, f := range due {
			err = p.writeFrom(f.from, f.Group)
			if err != nil {
				break
			}
		}
		p.fail(err)
		p.writing.Unlock()
	}
}
