package training

import (
	"maps"

	"focus/internal/batch/tally"
)

// Totals counts what a session has done in this process. A rollback takes nothing back, apart from Updates.
type Totals struct {
	// Steps counts the batches that the trainer has got, or has reported with [Session.RecordStep].
	Steps int
	// Updates counts the weight updates of the whole training.
	Updates int
	// Staleness counts the groups of these steps by their staleness.
	Staleness map[int]int
	Dropped   Dropped
	// Waited is the seconds that the trainer has waited for the batches that it got.
	Waited float64
	// Bound is that of the last step.
	Bound tally.Bound
}

// Dropped counts the groups that were played and not trained, by the reason.
type Dropped struct{ Stale, ZeroSpread, Failed, Outage int }

func (d *Dropped) add(counts dropCounts) {
	d.Stale += counts.stale
	d.ZeroSpread += counts.zeroSpread
	d.Failed += counts.failed
	d.Outage += counts.outage
}

// Totals returns the counts so far. It does not wait for the job to begin.
func (s *Session) Totals() Totals {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.totals
	t.Staleness = maps.Clone(t.Staleness)
	// A batch that never fills must not hide the groups that were dropped for it.
	t.Dropped.add(s.dropped)
	if s.begun {
		t.Updates = s.schedule.updates
	}
	return t
}

// addStep counts a step with its groups, which are trained after so many updates.
func (t *Totals) addStep(groups []*group, updates int, bound tally.Bound) {
	t.Steps++
	t.Bound = bound
	if t.Staleness == nil {
		t.Staleness = map[int]int{}
	}
	for _, g := range groups {
		if !g.result.failedInTrainer {
			t.Staleness[max(0, updates-g.admittedAt)]++
		}
	}
}

// closeDrops adds the groups that were dropped since the last step to the totals, and begins to count anew. The caller
// holds the lock.
func (s *Session) closeDrops(counts dropCounts) {
	s.totals.Dropped.add(counts)
	s.dropped = dropCounts{}
}
