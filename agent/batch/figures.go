package batch

import (
	"cmp"

	"focus/dataset"
	"focus/internal/text/figures"
	"focus/search"
)

// originOf returns the role of the rollout that an expansion ends: whether it is a probe, and whether it is compared
// apart from its group.
func originOf(t *search.Tree, x search.Expansion) figures.Rollout {
	return figures.Rollout{Probe: x.Probe, Apart: apartStart(t, x) != nil}
}

// taskOf sums up the rewards of a whole tree by the roles of its rollouts, for the figures of the run.
func taskOf(t *search.Tree, solvedAbove float64) (task figures.Task) {
	for n := range t.Nodes() {
		if !n.State.Done() {
			continue
		}
		reward, scored := n.State.Reward()
		r := originOf(t, n.Expansion)
		r.Scored = scored && finished(n)
		r.Hinted = n.State.Hint != nil
		task.Add(r.Role(), reward, solvedAbove)
	}
	return task
}

// markAnswer marks the last training sequence of the rollout that a user's search has returned as its answer.
func (a *openGroup) markAnswer(rows dataset.Rows) {
	answering, ok := a.planner.(interface{ Answer() search.NodeID })
	if !ok {
		return
	}
	for _, s := range rows.Samples {
		if s.IsLastRow && s.Branch[len(s.Branch)-1] == answering.Answer() {
			s.Info.Volatile = cmp.Or(s.Info.Volatile, &dataset.VolatileInfo{})
			s.Info.Volatile.Returned = true
		}
	}
}
