package python

import (
	"focus/rollout"
)

// homeOf returns the worker that is assigned to a task. The calls that must share a process for that task all go there.
func (h *Host) homeOf(task rollout.Task) *slot {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.hasRanks() {
		return h.rankOfTask.find(&task, h.deal)
	}
	return h.slotFrom(uint(task.Index))
}

// nextHome returns the next worker, going round all workers in turn.
func (h *Host) nextHome() *slot {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.deal()
}

// deal returns the next worker in turn, as [Host.nextHome] does. It requires the lock of the host.
func (h *Host) deal() *slot {
	h.dealt++
	return h.slotFrom(h.dealt - 1)
}

// slotFrom returns the worker with a number, or the next one that is not broken. It requires the lock of the host.
func (h *Host) slotFrom(number uint) *slot {
	first := int(number % uint(len(h.slots)))
	for i := range h.slots {
		if s := h.slots[(first+i)%len(h.slots)]; s.broken == nil {
			return s
		}
	}
	return h.slots[first]
}

// homeOfNew returns the worker for a session that is about to be opened.
func (w *World) homeOfNew(s *session) *slot {
	if w.sharesWorker(s) {
		return w.host.homeOf(s.task)
	}
	return w.host.nextHome()
}

// sharesWorker reports whether a new session must be in the same worker as the other sessions of its task.
func (w *World) sharesWorker(s *session) bool {
	switch {
	case w.host.inCaller():
		// focus cannot see what an object in the user's own process shares with the rest of that process.
		return true
	case w.host.sessions.read() || len(s.lateReaders) > 0:
		// One call of a reward gets the objects of the whole group.
		return true
	case !w.Whole || w.Starts:
		// A copy is made in the worker of its original. A replay must get the same answers, which
		// can contain a value of one process, such as a folder that the import has made.
		return true
	case w.host.job.Legacy.GroupInOneWorker:
		// An earlier release has begun this run, and played each group in one worker.
		return true
	}
	return !w.resetsAlone.Load()
}
