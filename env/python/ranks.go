package python

import (
	"github.com/tidwall/gjson"

	"focus/rollout"
)

// recentTasks is how many of the latest tasks are sure to keep their rank. A job plays far fewer at the same time.
const recentTasks = 1 << 17

// ranks returns how many processes of the trainer run the rewards and environments that are objects.
func (h *Host) ranks() int { return max(1, int(gjson.GetBytes(h.job.Trainer, "ranks").Int())) }

// hasRanks reports whether the workers of h are several ranks of a trainer.
func (h *Host) hasRanks() bool { return h.inCaller() && h.cfg.Workers > 1 }

// addressee returns the number that tells the user's process which rank a new connection is for: the rank plus 1, or 0
// for a trainer with one process. See python/wire.md.
func (h *Host) addressee(s *slot) int {
	if h.ranks() == 1 {
		return 0
	}
	return s.number + 1
}

// rankOf returns the worker that scores a task, or nil if any may.
func (h *Host) rankOf(task rollout.Task) *slot {
	if !h.hasRanks() {
		return nil
	}
	return h.homeOf(task)
}

// recentHomes remembers the workers of the latest tasks. The index of a task cannot choose its rank: the
// indexes of a shuffled batch would give some ranks several groups, and others none.
type recentHomes struct {
	newer, older map[playOfTask]*slot
}

// playOfTask names one group. A trainer can bring the same row twice in one batch, and then only the index differs.
type playOfTask struct {
	key   rollout.TaskID
	index int
}

// find returns the worker of a task. A new task gets the worker that deal returns.
func (r *recentHomes) find(task *rollout.Task, deal func() *slot) *slot {
	play := playOfTask{task.Key(), task.Index}
	if home := r.newer[play]; home != nil {
		return home
	}
	home := r.older[play]
	if home == nil {
		home = deal()
	}
	if r.newer == nil || len(r.newer) >= recentTasks {
		r.older = r.newer
		r.newer = map[playOfTask]*slot{}
	}
	r.newer[play] = home
	return home
}
