package credit

import (
	"errors"
	"slices"
)

// errLots is the error for a tree with a [Node.Chance] whose estimator would give it a wrong gradient.
var errLots = errors.New("the search stops paths by `chance`, and this estimator cannot make up for them. " +
	"Use pairs, td with the form loo or plain, or, if no rollout forks, rloo or drgrpo. Keep the defaults of value and gamma")

func (t Tree) hasLots() bool {
	return slices.ContainsFunc(t.Nodes, func(n Node) bool { return n.Chance != 0 })
}

// allowsLots reports whether the advantages are linear in the rewards, with factors that no lot changes. Only then does
// a return that is right on average give a gradient that is right on average. A division by a deviation is not linear,
// leaf-mean counts the rollouts after a lot, and gamma counts the forks.
// Nothing is known of a user's method.
func (e Estimator) allowsLots(t Tree) bool {
	can := e.Abilities()
	// rloo and drgrpo count rollouts too, and a stopped path is only one, however many its fork would have made.
	if can.CountsRollouts && t.forksBelowRoot() {
		return false
	}
	return e.Options.Weighting == ChildMean && e.Options.Gamma == 1 && can.isLinear
}

func (t Tree) forksBelowRoot() bool {
	hasChild := make([]bool, len(t.Nodes))
	for _, n := range t.Nodes {
		if n.Parent == NoParent || n.Apart || t.Nodes[n.Parent].Parent == NoParent {
			continue
		}
		if hasChild[n.Parent] {
			return true
		}
		hasChild[n.Parent] = true
	}
	return false
}

// lotFactors returns for each node how many paths it stands for: 1 over the product of the chances that it has survived.
func (t Tree) lotFactors() []float64 {
	factors := make([]float64, len(t.Nodes))
	var factorOf func(node int) float64
	factorOf = func(node int) float64 {
		if node == NoParent {
			return 1
		}
		if n := &t.Nodes[node]; factors[node] == 0 {
			factors[node] = factorOf(n.Parent)
			if n.Chance != 0 && !n.Stopped {
				factors[node] /= n.Chance
			}
		}
		return factors[node]
	}
	for node := range t.Nodes {
		factorOf(node)
	}
	return factors
}

// lots is what the lots of a tree change in its credit.
type lots struct {
	// factors is the result of [Tree.lotFactors].
	factors []float64
	// failed has the leaves that have survived a lot, and then failed.
	failed map[int]bool
}

// estimateReturns divides each reward after a lot by its chance, and lets a stopped path earn nothing more. The return
// of a path is then right on average over the lots, so the turns before a lot can be trained as if there were none.
func (t Tree) estimateReturns() *lots {
	l := &lots{factors: t.lotFactors(), failed: map[int]bool{}}
	for i := range t.Nodes {
		n := &t.Nodes[i]
		n.EdgeReward *= l.factors[i]
		switch {
		case n.hasFailed() && l.factors[i] > 1:
			// This 0 is no reward of the rollout: [lots.takeOutFailed] removes it again.
			n.Reward = new(0.0)
			l.failed[i] = true
		case n.Reward == nil:
		case n.Stopped:
			n.Reward = new(0.0)
		default:
			n.Reward = new(*n.Reward * l.factors[i])
		}
	}
	return l
}

// takeOutFailed subtracts from the row of each failed survivor all that it stands for: itself, and the stopped paths.
//
// A stopped path never meets the grader. If a grader fails for 8 % of the rollouts, a path that looks lost would get its
// negative advantage every time, and a loss that nobody has seen coming only in 92 %. The model would learn to hide
// its losses. So a survivor that fails takes back the advantage of those stopped paths that would have failed too.
func (l *lots) takeOutFailed(t *compressed, rows [][]float64, e Estimator) {
	values := t.values(e.Options)
	for i, leaf := range t.leaves {
		if !l.failed[t.origin(leaf)] || rows[i] == nil {
			continue
		}
		rows[i] = slices.Clone(rows[i])
		at := len(rows[i])
		ahead := 0.0 // the true rewards from the node to the leaf
		for _, k := range slices.Backward(t.path(leaf)) {
			run := &t.edges[k]
			earned := run.earned
			before := earned // the estimated rewards of the edge before the node
			for _, node := range slices.Backward(run.run) {
				at--
				ahead += t.nodes[node].EdgeReward / l.factors[node]
				before -= t.nodes[node].EdgeReward
				// For a moment, the edge is worth what this rollout alone has earned, so the method tells its advantage.
				run.earned = before + l.factors[node]*ahead - values[k]
				alone := e.Method.apply(t, e.Options).rows[i][at]
				rows[i][at] -= alone * l.factors[t.origin(leaf)] / l.factors[node]
			}
			run.earned = earned
		}
	}
}

// trainedPart returns a row without the turns that only a failed survivor has after its last lot.
func (l *lots) trainedPart(t *compressed, r row) row {
	leaf := r.branch[len(r.branch)-1]
	if !l.failed[leaf] {
		return r
	}
	own := t.edges[t.leaves[slices.IndexFunc(t.leaves, func(k int) bool { return t.origin(k) == leaf })]].run
	end := slices.IndexFunc(r.branch, func(n int) bool { return l.factors[n] == l.factors[leaf] && slices.Contains(own, n) })
	return row{r.branch[:end], r.advantages[:end], r.omega}
}

// weighSurvivors moves the factor of the lots from the advantage of each edge into its weight, and takes it out of the
// values. Their product stays, and a loss that has no advantage, such as a KL term, is then right on average too.
func (l *lots) weighSurvivors(parts []NodeCredit) {
	for i, factor := range l.factors {
		n := &parts[i]
		if n.Advantage != nil {
			n.Advantage = new(*n.Advantage / factor)
			n.Omega *= factor
		}
		if n.Value != nil {
			n.Value = new(*n.Value / factor)
		}
	}
}
