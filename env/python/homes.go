package python

import (
	"cmp"
	"slices"
	"time"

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

// homeOfNew returns the worker for a session that is about to be opened. It also reports whether the session is there
// only because env.split_groups is not set.
func (w *World) homeOfNew(s *session) (home *slot, splittable bool) {
	// Nothing shows that the rollouts of a task share no global variable, file or port. So only the user can allow a split.
	declared := cmp.Or(w.cfg.SplitGroups, w.loaded.SplitGroups)
	whyNot := w.whyNoSplit(s)
	switch {
	case declared == nil:
		return w.host.homeOf(s.task), whyNot == ""
	case !*declared:
		return w.host.homeOf(s.task), false
	case whyNot != "":
		// The attribute of a class only says what its code allows, whatever job plays it.
		if w.cfg.SplitGroups != nil {
			w.saidNoSplit.Do(func() { w.say("env.split_groups has no effect, because %s", whyNot) })
		}
		return w.host.homeOf(s.task), false
	}
	return w.host.nextHome(), false
}

// whyNoSplit says why focus itself needs a new session in the worker of its task. It is empty if any worker will do.
func (w *World) whyNoSplit(s *session) string {
	switch {
	case w.host.inCaller():
		return "an object runs in your own process"
	case w.host.sessions.read() || len(s.lateReaders) > 0:
		return "a reward reads the environments of a group"
	case w.Starts:
		// The given turns are copied or replayed, as those before a branch are.
		return "the rollouts of a group share the turns of tasks.start"
	case !w.Whole:
		// A copy is made in the worker of its original. A replay must get the same answers, which
		// can contain a value of one process, such as a folder that the import has made.
		return "the search branches"
	}
	return ""
}

// NeedsSplit reports whether env.split_groups would put an idle worker to use at this moment: rollouts wait for each
// other in the worker of their task, and only the lack of that key keeps them there.
func (h *Host) NeedsSplit() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.slots, (*slot).isIdle) && slices.ContainsFunc(h.slots, (*slot).holdsUpSplittable)
}

// isIdle reports whether the worker runs, and has no call. It requires the lock of the host.
func (s *slot) isIdle() bool { return s.proc != nil && len(s.sent) == 0 }

// holdsUpSplittable reports whether splittable calls wait for each other here. It requires the lock of the host.
func (s *slot) holdsUpSplittable() bool {
	// Calls that are async or run in threads wait for each other only if they keep the main thread for most of the time.
	isBusy := s.ran > s.pace/2
	count := 0
	for _, calls := range [][]*call{s.sent, s.own} {
		for _, c := range calls {
			if c.splittable && (!c.together || isBusy) {
				count++
			}
		}
	}
	return count > 1
}

// noteRan records how long a call that runs together with others has kept the main thread of its worker.
func (h *Host) noteRan(c *call, d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c.at.ran += (d - c.at.ran) / paceCalls
}
