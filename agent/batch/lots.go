package batch

import (
	"focus/dataset"
	"focus/internal/text/figures"
	"focus/rollout"
	"focus/search"
)

// stopped returns the path of an expansion that a lot has stopped. No reward is called for it, because the rollout has
// no end to judge. Each reward of the job counts as 0, and so replaces the environment's rewards as in other rollouts.
//
//go:noinline
func (at *expansionRun) stopped() []search.Checkpoint {
	closeKept(at.handover.From.Swap(nil))
	end := at.x.Stop(at.from)
	for _, r := range at.Rewards {
		end.State.Parts = append(end.State.Parts, rollout.Part{Name: r.Name, Weight: r.Weight, Uncounted: r.Uncounted, Value: new(0.0)})
	}
	return []search.Checkpoint{end}
}

// countSurvivors lets each survivor of a lot count in the run's rewards and successes for the paths that were stopped.
func (a *openGroup) countSurvivors(solvedAbove float64) {
	t := a.search.Tree()
	for id, end := range a.converted.Nodes {
		if end.EstimatedReward == nil {
			continue
		}
		r := originOf(t, t.Node(search.NodeID(id)).Expansion)
		_, r.Scored = end.State.Reward()
		r.Hinted = end.State.Hint != nil
		if r.Role() == figures.Counted {
			a.count.ForStopped(end.State, *end.EstimatedReward, dataset.StandsFor(end.Lots), solvedAbove)
		}
	}
}

// hasBrokenSurvivor reports whether the infrastructure has ended a rollout after a lot. Its rows are not valid, so it
// cannot take back the advantage of the stopped paths, as a survivor does that only lacks its reward.
func hasBrokenSurvivor(t *search.Tree) bool {
	for leaf := range t.Leaves() {
		if leaf.Failure == nil || leaf.Probe() {
			continue
		}
		for n := range t.Path(leaf.ID) {
			if n.Chance() != 0 {
				return true
			}
		}
	}
	return false
}
