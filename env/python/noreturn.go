package python

import "focus/internal/fault/notice"

// enoughNones is the number of results after which a running job warns that get_reward returns only None. None is
// right for a task that has no score, so the first few groups prove nothing.
const enoughNones = 64

// DropsRollouts reports whether a rollout without a reward is one that the environment has dropped on purpose. A taskset
// of verifiers scores all others.
func (w *World) DropsRollouts() bool { return w.loaded.Convention == "verifiers" }

// noteOutcome counts what get_reward has returned.
func (w *World) noteOutcome(a stepped) {
	if a.Outcome != nil {
		w.hasOutcome.Store(true)
	}
	if a.ReturnedNone && w.nones.Add(1) == enoughNones {
		w.warnOfOnlyNone()
	}
}

// close judges a job that has ended with fewer results than enoughNones.
func (w *World) close() error {
	if w.nones.Load() > 0 {
		w.warnOfOnlyNone()
	}
	return nil
}

func (w *World) warnOfOnlyNone() {
	if !w.hasOutcome.Load() {
		w.warn(notice.NoReward, "only None", "%s.get_reward has only returned None, which is no reward. Check that it ends with `return`", w.loaded.Name)
	}
}
