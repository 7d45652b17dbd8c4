package training

import (
	"time"

	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/host/account"
)

// sample notes what the job does for the next batch.
func (s *Session) sample(m tally.Moment, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spent.Add(m, d)
}

// addSeconds says in a step where the time of its batch went. The caller holds the lock.
func (s *Session) addSeconds(step *rundir.Step, groups []*group, began time.Time) {
	var all tally.Tally
	all.Add(&s.dropped.count) // the batch has waited for them too
	complete := began
	for _, g := range groups {
		all.Add(&g.result.count)
		if g.result.scored.After(complete) {
			complete = g.result.scored
		}
	}
	m := metrics(step.Metrics)
	m.seconds(all.Seconds)
	handOver := time.Since(complete).Seconds()
	waited := time.Since(began).Seconds()
	m[rundir.HandOver] = handOver
	m["wait_s"] = waited

	disk := s.disk()
	trainer := s.takeTrainerTime()
	step.Bound = s.takeBound(all.Seconds)
	slowest := all.Seconds.Slowest.Total()
	switch {
	case trainer.Ahead && trainer.Waited == 0 && trainer.Total <= slowest/10:
		// The trainer has taken this batch together with the last one, so nobody has waited for anybody.
		step.Bound = tally.Bound{}
	case trainer.Behind():
		step.Bound = trainer.Bound()
	case handOver > slowest:
		step.Bound = tally.HandOverBound(handOver, waited, disk)
	}
	m.bound(step.Bound)
}

// takeBound says what has limited the job since the last batch, and begins to measure anew. The caller holds the lock.
func (s *Session) takeBound(seconds tally.Account) tally.Bound {
	parts := s.run.Parts(s.run.Model.Can.ListServers())
	parts.Disk = s.disk()
	bound := s.spent.Bound(parts, seconds)
	s.spent = tally.Spent{}
	s.disk = s.run.WatchDisk()
	return bound
}

func accountOf(groups []*group) tally.Account {
	var all tally.Tally
	for _, g := range groups {
		all.Add(&g.result.count)
	}
	return all.Seconds
}

func (m metrics) seconds(a tally.Account) {
	for _, p := range account.Parts(a.Mean) {
		m["seconds/"+p.Name+"/mean"] = p.Seconds
	}
	for _, p := range account.Parts(a.Slowest) {
		m["seconds/"+p.Name+"/slowest"] = p.Seconds
	}
}

func (m metrics) bound(b tally.Bound) {
	if b.By != "" {
		m["bounded_by/"+b.By] = b.Share
	}
}
