package engine

import (
	"context"
	"slices"

	"focus/agent"
	"focus/internal/resume/replies"
	"focus/rollout"
	"focus/search"
)

// order decides in which order a search gets its results. If the search depends on time, the log of
// replies has the order of the results and how long they took. A job that is played again repeats both
// as long as it has the same results. After that, the search gets each result when it arrives.
type order struct {
	// log is nil if the search does not depend on time.
	log     *replies.Log
	task    rollout.TaskID
	history replies.History
	// arrived are the results that the search has not got yet, in the order of their arrival.
	arrived []workResult
}

// next returns the next result for the search. It returns false if that has not arrived yet.
func (o *order) next(ctx context.Context, s *search.Search) (workResult, bool) {
	if len(o.arrived) == 0 {
		return workResult{}, false
	}
	if o.log == nil {
		return o.take(0), true
	}
	logged, known := o.log.Next(o.task, o.history)
	known = known && s.Expects(logged.Ticket)
	at := 0
	if known {
		at = slices.IndexFunc(o.arrived, func(p workResult) bool { return p.result.Ticket == logged.Ticket })
	}
	if at < 0 {
		return workResult{}, false
	}
	p := o.take(at)
	now := replies.Arrival{Ticket: p.result.Ticket, WallTime: p.result.Cost.WallTime, Result: hashOfResult(p.result)}
	if known && now.Result == logged.Result {
		p.result.Cost.WallTime = logged.WallTime
	} else if ctx.Err() == nil { // otherwise the rollout may be cancelled
		o.log.Arrived(o.task, o.history, now)
	}
	o.history = o.history.And(now)
	return p, true
}

func (o *order) take(i int) workResult {
	p := o.arrived[i]
	o.arrived = slices.Delete(o.arrived, i, i+1)
	return p
}

// release closes the checkpoints of the results that the search never got.
func (o *order) release() {
	for _, p := range o.arrived {
		for _, c := range p.result.Path {
			agent.Release(c.State)
		}
	}
	o.arrived = nil
}

// hashOfResult returns a hash of the ids of a result. It is 0 for all results that failed.
func hashOfResult(r search.Result) uint64 {
	last := r.End().State.Live()
	if r.Failure != nil || last == nil {
		return 0
	}
	return last.Context.Hash()
}
