package adviser

import (
	"slices"

	"focus/internal/batch/events"
	"focus/internal/batch/facts"
	"focus/internal/batch/tally"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// countCredit counts how well a group uses its sampling, and what can bias its gradient.
func (g *group) countCredit(e events.Credited) {
	t := g.tree
	numbers, credits := e.Numbers, e.Credits
	g.countReturns(numbers, credits)
	if slices.ContainsFunc(credits.Nodes, func(n credit.NodeCredit) bool { return n.Masked }) {
		g.count.Risk(tally.RiskMasked)
	}
	if hasOffPolicyNotes(t, credits, g.adviser.Sampling) {
		g.count.Risk(tally.RiskNotes)
	}
	if e.Cut {
		g.count.Risk(tally.RiskBudget)
	}
	if g.strategy.OutcomeAdaptive() && distinctReturns(t) > 2 {
		g.count.Risk(tally.RiskGraded)
	}
	if !g.strategy.Inner() {
		return
	}
	s := shapeOf(t, numbers, credits)
	if s.rollouts == 0 {
		return
	}
	g.count.Shape(s.figures())
	// A tree of the planned size can be uneven by design. But ARPO and TreePO also keep their size, while the replies
	// decide where they fork. leaf-mean makes a weight of each such decision, so it is a risk in any uneven tree.
	if s.isUneven() && (!s.hasPlannedSize() || g.adviser.Weighting == credit.LeafMean) {
		g.count.Risk(tally.RiskUneven)
	}
	if hasUnfinishedPath(t) {
		g.count.Risk(tally.RiskUnfinished)
	}
	if hasBrokenSurvivor(t) {
		g.count.Risk(tally.RiskSurvivor)
	}
	if e.Hindsight {
		g.count.Risk(tally.RiskHindsight)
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
		if r, ok := n.State.Return(); ok && facts.Finished(n) {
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
