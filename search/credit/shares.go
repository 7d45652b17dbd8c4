package credit

import "slices"

// hasFailed reports whether a node is a rollout that was to be trained, and has no reward.
func (n *Node) hasFailed() bool { return n.Failed && n.Reward == nil && !n.Probe }

// widths returns for each node the number of children that share its weight: those that lead to a trained rollout, or
// to one that has failed.
//
// The share of a failed branch goes to nobody. If its twin got it, a rollout that reaches a fork would be lost less
// often than one that ends before it. Length would then be rewarded after a good start, and punished after a bad one.
func (t *compressed) widths() []int {
	leaves := slices.Clone(t.failed)
	for _, l := range t.leaves {
		if t.edges[l].trained > 0 {
			leaves = append(leaves, t.origin(l))
		}
	}
	widths := make([]int, len(t.nodes))
	for _, leaf := range leaves {
		for at := t.nodes[leaf].Parent; at != NoParent; at = t.nodes[at].Parent {
			widths[at]++
			if widths[at] > 1 {
				break // the nodes above have counted this one already
			}
		}
	}
	return widths
}

// divide sets width, split and kept of each edge. It must run again when a leaf is no longer trained.
func (t *compressed) divide() {
	widths := t.widths()
	for i := len(t.edges) - 1; i >= 0; i-- {
		e := &t.edges[i]
		e.width = widths[t.root]
		e.split = 1
		for _, node := range e.run {
			e.width = widths[node]
			e.split *= float64(widths[t.nodes[node].Parent])
		}
		if len(t.failed) > 0 {
			e.kept = t.keptBelow(e)
		}
	}
}

func (t *compressed) keptBelow(e *edge) float64 {
	if e.isLeaf() {
		return float64(e.trained)
	}
	var shares []float64
	for _, c := range e.children {
		if k := &t.edges[c]; k.trained > 0 {
			shares = append(shares, k.kept/k.split)
		}
	}
	return sum(shares)
}

// omegas returns ω for each edge: the share of the root's weight that reaches it. It is 0 if nothing below is trained.
// By child-mean, ω_c = ω_p over the widths of the forks between them.
func (t *compressed) omegas(w Weighting) []float64 {
	out := make([]float64, len(t.edges))
	trained := t.edges[0].trained
	if trained == 0 {
		return out
	}
	out[0] = 1
	if w == LeafMean {
		out[0] = float64(trained) / float64(trained+len(t.failed))
	}
	for i := 1; i < len(t.edges); i++ {
		switch k := &t.edges[i]; {
		case k.trained == 0:
		case w == ChildMean:
			out[i] = out[k.parent] / k.split
		default:
			out[i] = out[k.parent] * float64(k.trained) / float64(t.edges[k.parent].trained)
		}
	}
	return out
}

// childWeights returns how much each child of an edge counts in its value by child-mean. It is nil if all count the
// same, as they do unless a branch below has failed.
//
// A child that has lost half of its weight counts half. So the edge's weight times its value stays the sum over its
// rollouts, in which each is lost equally often.
func (t *compressed) childWeights(p int) []float64 {
	if len(t.failed) == 0 {
		return nil
	}
	var weights []float64
	for _, c := range t.edges[p].children {
		weight := 1.0 // a probe has no share in the weight, and counts as one child
		if k := &t.edges[c]; k.trained > 0 {
			weight = k.kept / k.split * float64(t.edges[p].width) / t.edges[p].kept
		}
		weights = append(weights, weight)
	}
	if equal(weights) {
		return nil
	}
	return weights
}
