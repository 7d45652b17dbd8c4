package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"focus/internal/engine"
	"focus/internal/rundir"
	"focus/internal/tally"
)

// A task with a doubt is played until it has failed on provenTries workers on which others have ended
// well. Other workers get it only for its first anyTries.
const provenTries, anyTries = 2, 3

// doubt is a group with a failure that may be its machine's. Ended is that of its first try.
type doubt struct {
	engine.Group
	from  *rundir.Worker
	tried map[*rundir.Worker]bool
}

// record says where the tasks of a source have ended well.
type record struct {
	// well has the time of each worker's last group without a doubt, and last the newest of them.
	well map[*rundir.Worker]time.Time
	last time.Time
	// inARow counts the rollouts without a reward that were written since.
	inARow int
}

func (r *record) proven(w *rundir.Worker) bool { return !r.well[w].IsZero() }

// weigh takes in a worker's group, and reports whether it can be written at once.
func (l *ledger) weigh(m *member, g engine.Group) bool {
	key, r := g.Task.Key(), l.records[g.Task.Source]
	if r == nil {
		r = &record{well: map[*rundir.Worker]time.Time{}}
		l.records[g.Task.Source] = r
	}
	if g.Doubt == nil {
		if r.well[m.line] = g.Ended; g.Ended.After(r.last) {
			r.last, r.inARow = g.Ended, 0
		}
		return true
	}
	d := cmp.Or(l.doubts[key], &doubt{g, m.line, map[*rundir.Worker]bool{}})
	if g.Ended = d.Ended; r.proven(m.line) {
		d.Group, d.from = g, m.line
	}
	if l.doubts[key], d.tried[m.line] = d, true; l.tasks[key].holder == m {
		l.release(l.tasks[key])
	}
	return false
}

// mayTry reports whether a worker's result for a task would say something new.
func (l *ledger) mayTry(m *member, e *entry) bool {
	d, r, proven := l.doubts[e.Key()], l.records[e.Source], 0
	if d == nil {
		return true
	}
	for w := range d.tried {
		if r.proven(w) {
			proven++
		}
	}
	return !d.tried[m.line] && proven < provenTries && (r.proven(m.line) || len(d.tried) < anyTries)
}

// triedOut reports whether a task has a doubt that no worker can clear.
func (l *ledger) triedOut(e *entry) bool {
	return l.doubts[e.Key()] != nil && e.holder == nil && !slices.ContainsFunc(l.live(), func(m *member) bool { return l.mayTry(m, e) })
}

// due returns the groups whose failures are their tasks' own. If nothing else is left to play, it
// gives up where the engine of one machine does. The caller holds the lock.
func (p *playing) due() (cleared []*doubt, _ error) {
	var rest []*doubt
	for key, d := range p.doubts {
		switch {
		case p.stopping || p.err != nil || !p.triedOut(p.tasks[key]):
		case p.records[d.Task.Source].well[d.from].After(d.Ended):
			cleared = append(cleared, d)
		default:
			rest = append(rest, d)
		}
	}
	if len(rest) == 0 || len(rest) < len(p.tasks) || len(p.live()) == 0 {
		return cleared, nil
	}
	all, failed := p.Count.Tally(), map[*record]int{}
	for _, d := range rest {
		all.Add(&d.Count)
		if r, c := p.records[d.Task.Source], d.Count; d.Ended.After(r.last) && c.Scored == 0 {
			r.inARow, failed[r] = r.inARow+c.Failed+c.RewardBroke, failed[r]+c.Failed
		}
	}
	for _, d := range rest {
		r := p.records[d.Task.Source]
		onlyElsewhere := len(r.well) > 0 && !r.proven(d.from)
		tooMany := r.inARow >= p.GiveUpAfter || p.fed && failed[r] > max(1, p.Strategy.Rollouts, p.Strategy.UsualRollouts)
		if onlyElsewhere || tooMany || neverWorked(cmp.Or(all.Sources[d.Task.Source], &all)) {
			return nil, &engine.GaveUpError{InARow: max(r.inARow, d.Count.Finished), Last: d.Doubt}
		}
	}
	return rest, nil
}

// neverWorked reports whether there are rollouts, and each has failed or has a reward that broke.
func neverWorked(t *tally.Tally) bool {
	broke := t.RewardBroke
	for _, r := range t.Rewards {
		broke = max(broke, r.Failed)
	}
	return t.Finished > 0 && t.Failed == t.Finished || broke > 0 && broke >= t.Scored+t.RewardBroke
}

// settleAll writes the groups with a doubt when they are due.
func (p *playing) settleAll(ctx context.Context) {
	for p.await(ctx, func() bool { return len(p.doubts) > 0 }) == nil && sleep(ctx, eagerReport, nil) {
		var due []*doubt
		var err error
		p.writing.Lock()
		p.change(func() { due, err = p.due() })
		for _, d := range due {
			if err == nil {
				err = p.writeFrom(d.from, d.Group)
			}
		}
		p.fail(err)
		p.writing.Unlock()
	}
}
