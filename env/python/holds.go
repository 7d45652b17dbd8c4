package python

import (
	"slices"
	"time"

	"focus/internal/account"
)

// This file finds out whom a call has waited for. A quick step behind a slow reward would otherwise count as time of
// the environment. The callers of its functions hold the lock of the host.

// holding is what a call needs for the account of seconds.
type holding struct {
	// activity is what the call is a part of.
	activity account.Activity
	queued   time.Time
	// before is [Host.heldFor] at that moment. others is what the call has waited for, once it has its answer.
	before, others account.Times
}

// heldFor returns for how long each activity has held the workers that c can get, on average.
func (h *Host) heldFor(c *call) account.Times {
	if c.home != nil {
		return c.home.held
	}
	mean := h.heldByAll
	for a := range mean {
		mean[a] /= time.Duration(max(1, len(h.slots)))
	}
	return mean
}

func (h *Host) addHeld(s *slot, a account.Activity, d time.Duration) {
	s.held[a] += d
	h.heldByAll[a] += d
}

// noteHold counts time in which the caller could answer nothing, as far as calls have waited for it. The cause is the
// async call with this id, or else its own work, such as sampling.
func (h *Host) noteHold(s *slot, id uint64, d time.Duration) {
	if len(s.sent) == 0 {
		return
	}
	activity := account.Waiting
	if i := slices.IndexFunc(s.sent, func(c *call) bool { return c.id == id }); i >= 0 {
		activity = s.sent[i].activity
	}
	d = max(0, min(d, time.Since(s.since)-s.reported))
	s.reported += d
	h.addHeld(s, activity, d)
}

// noteAnswer counts the time of a call that [slot.take] has just returned.
func (h *Host) noteAnswer(s *slot, c *call) {
	var own time.Duration
	if !c.together { // such a call leaves the worker free while it waits
		own = max(0, s.since.Sub(c.began)-s.reported)
	}
	s.reported = 0
	others := h.heldFor(c)
	var sum time.Duration
	for a := range others {
		others[a] -= c.before[a]
		sum += others[a]
	}
	// A call that was running already has added all its time, also that before c came.
	if waited := max(0, s.since.Sub(c.queued)-own); sum > waited {
		for a := range others {
			others[a] = time.Duration(float64(others[a]) * float64(waited) / float64(sum))
		}
	}
	c.others = others
	h.addHeld(s, c.activity, own)
}
