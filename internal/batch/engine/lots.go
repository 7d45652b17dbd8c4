package engine

import (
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
