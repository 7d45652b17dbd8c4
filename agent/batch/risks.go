package batch

import (
	"slices"

	"focus/internal/batch/tally"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// countCredit counts how well a group uses its sampling, and what can bias its gradient.
func (e *engine) countCredit(a *openGroup, numbers credit.Tree, credits *credit.Credit) {
	t := a.search.Tree()
	e.countReturns(a.count, t, numbers, credits)
	if slices.ContainsFunc(credits.Nodes, func(n credit.NodeCredit) bool { return n.Masked }) {
		a.count.Risk(tally.RiskMasked)
	}
	if hasOffPolicyNotes(t, credits, e.Sampling) {
		a.count.Risk(tally.RiskNotes)
	}
	if a.search.Cut() {
		a.count.Risk(tally.RiskBudget)
	}
	if e.Strategy.OutcomeAdaptive() && distinctReturns(t) > 2 {
		a.count.Risk(tally.RiskGraded)
	}
	if !e.Strategy.Inner() {
		return
	}
	s := shapeOf(t, numbers, credits)
	if s.rollouts == 0 {
		return
	}
	a.count.Shape(s.figures())
	// A tree of the planned size can be uneven by design. But ARPO and TreePO also keep their size, while the replies
	// decide where they fork. leaf-mean makes a weight of each such decision, so it is a risk in any uneven tree.
	if s.isUneven() && (!s.hasPlannedSize() || e.Weighting == credit.LeafMean) {
		a.count.Risk(tally.RiskUneven)
	}
	if hasUnfinishedPath(t) {
		a.count.Risk(tally.RiskUnfinished)
	}
	if hasBrokenSurvivor(t) {
		a.count.Risk(tally.RiskSurvivor)
	}
	if a.planner != nil && a.planner.Hindsight() {
		a.count.Risk(tally.RiskHindsight)
	}
}

func hasUnfinishedPath(t *search.Tree) bool {
	for n := range t.Leaves() {
		if !hasEnded(n) {
			return true
		}
	}
	return false
}

func distinctReturns(t *search.Tree) int {
	seen := map[float64]bool{}
	for n := range t.Leaves() {
		if r, ok := n.State.Return(); ok && finished(n) {
			seen[r] = true
		}
	}
	return len(seen)
}

// hasOffPolicyNotes reports whether a fold is trained that was not sampled with the parameters of the job.
//
// Greedy notes are always the most likely ones. So each good rollout pushes them up, also if other notes are better.
func hasOffPolicyNotes(t *search.Tree, credits *credit.Credit, job rollout.SamplingParams) bool {
	for n := range t.Nodes() {
		if credits.Nodes[n.ID].Advantage == nil {
			continue
		}
		// Edge cannot fail here, because the edge was checked when its result joined the tree.
		turns, _ := t.Edge(n.ID)
		weights := credits.TurnWeights(int(n.ID))
		for i, turn := range turns {
			isTrained := turn.Unused() == "" && (weights == nil || weights[i] > 0)
			if turn.Tag == rollout.TagFold && isTrained && !sameDistribution(turn.Sampling, job) {
				return true
			}
		}
	}
	return false
}

func sameDistribution(a, b rollout.SamplingParams) bool {
	if !a.Truncates() && !b.Truncates() {
		return a.Temperature == b.Temperature
	}
	return a.Temperature == b.Temperature && a.TopP == b.TopP && a.TopK == b.TopK && a.MinP == b.MinP
}
