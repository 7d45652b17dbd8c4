package python

import (
	"slices"
	"time"

	"focus/internal/host/account"
)

// This file finds out which other calls a call has waited for in a worker. A quick step that queues behind a slow reward
// would otherwise count as time of the environment. Each function here requires the lock of the host.

// holding has the measurements of one call from which its waiting time is split among the activities of the job.
type holding struct {
	// activity is the kind of work that the call belongs to, such as the reward or the environment.
	activity account.Activity
	queued   time.Time
	// before is the result of [Host.heldFor] when the call was queued. others is how long the call has waited for each
	// activity, and is set when the call has its answer.
	before, others account.Times
}

// heldFor returns how long each activity has occupied the worker of a call so far. For a call that any worker can
// answer, it returns the mean over all workers.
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

// noteHold records time in which the user's own process was blocked while calls waited for it. The time counts for the
// activity of the async call with this id. Without such a call, the process did its own work, such as sampling.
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

// noteAnswer records how long a call has occupied its worker, and which activities the call has waited for. Call it right
// after [slot.take] has returned the call.
func (h *Host) noteAnswer(s *slot, c *call) {
	var own time.Duration
	if !c.together { // an async or threaded call leaves the worker free while it waits
		own = max(0, s.since.Sub(c.began)-s.reported)
	}
	s.reported = 0
	others := h.heldFor(c)
	var sum time.Duration
	for a := range others {
		others[a] -= c.before[a]
		sum += others[a]
	}
	// A call that was already running has added all its time, including the part before this call was queued. So the
	// times are scaled down to what this call has really waited.
	if waited := max(0, s.since.Sub(c.queued)-own); sum > waited {
		for a := range others {
			others[a] = time.Duration(float64(others[a]) * float64(waited) / float64(sum))
		}
	}
	c.others = others
	h.addHeld(s, c.activity, own)
}
