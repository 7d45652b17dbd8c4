package engine

import (
	"cmp"

	"focus/dataset"
	"focus/internal/figures"
	"focus/search"
)

// originOf returns what an expansion says about the role of the rollout that it ends.
func originOf(t *search.Tree, x search.Expansion) figures.Rollout {
	return figures.Rollout{Probe: x.Probe, Apart: apartStart(t, x) != nil}
}

// taskOf returns what a whole tree shows about its task.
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

// markAnswer marks the last row of the rollout that the search has returned.
func (a *active) markAnswer(rows dataset.Rows) {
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
