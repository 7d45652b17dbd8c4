package training

import (
	"cmp"
	"slices"

	"focus/cmd/internal/job/order"
	"focus/cmd/internal/job/starts"
)

// memory is the memory of tasks in a training. It learns only when a batch is delivered, so the tasks of
// an on-policy batch do not depend on which groups end first. A nil memory lets no task rest.
type memory struct {
	known *order.Memory
	// unapplied has the outcomes since the last batch.
	unapplied []outcome
	// rested counts the picks that were left out since the last batch.
	rested int
	// count reports a pick that is left out to the run.
	count func()
}

type outcome struct {
	order.Pick
	order.Outcome
}

// newSchedule returns a schedule at the first task of the job.
func (s *Session) newSchedule() *schedule {
	ends := afterPlanned
	if c := s.run.Plan.Config; len(c.Mix) > 0 && c.Tasks.Count == 0 && s.run.Schedule.Planned > 0 {
		ends = afterEpochs
	}
	at := &schedule{maxStaleness: s.cfg.MaxStaleness, starts: starts.Known{}.Clone(), supply: newSupply(s.run.Schedule.Order(), s.run.Schedule.Planned, ends)}
	at.credits = newCreditStates()
	if at.order.Remembers() {
		at.memory = &memory{known: at.order.Memory(), count: s.run.CountRest}
	}
	return at
}

// leavesOut reports whether the task of a pick rests, and counts it then.
func (m *memory) leavesOut(p order.Pick) bool {
	if m == nil || !m.known.Rests(p) {
		return false
	}
	m.rested++
	m.count()
	return true
}

// note keeps the outcomes of groups that leave the schedule for good. Their starts move at once, or a task
// that is dropped because all its rollouts succeed could come again and again.
func (m *memory) note(groups ...*group) {
	for _, g := range groups {
		g.credit.settle()
		o := g.result.outcome.Learn(g.start)
		if m != nil {
			m.unapplied = append(m.unapplied, outcome{g.Pick, o})
		}
	}
}

// applyTo gives the outcomes since the last batch to a memory.
func (m *memory) applyTo(to *order.Memory) {
	// A task's group of epoch 2 can end before its group of epoch 1, and the memory ignores what is older than it
	// knows.
	slices.SortStableFunc(m.unapplied, func(a, b outcome) int { return cmp.Compare(a.Epoch, b.Epoch) })
	for _, o := range m.unapplied {
		to.Learn(o.Pick, o.Outcome)
	}
}

// deliver learns from a batch and the groups that were dropped for it, and adds to its metrics.
func (m *memory) deliver(groups []*group, to metrics) {
	m.note(groups...)
	if m == nil {
		return
	}
	m.applyTo(m.known)
	to["memory/rested"] = float64(m.rested)
	to["memory/tasks"] = float64(m.known.Len())
	m.unapplied, m.rested = nil, 0
}

// entries returns the memory for a [State].
func (m *memory) entries() [][4]int {
	if m == nil {
		return nil
	}
	all := m.known.Clone()
	m.applyTo(all)
	return all.Entries()
}
