package credit

// DropByReturn is the value of [Options.DropBy] that compares rollouts by their returns, including all penalties.
const DropByReturn = "return"

// drops reports whether [Options.DropZeroSpread] leaves a tree out. t is the same tree after
// [Options.Overlong] was applied.
func (o Options) drops(tree Tree, t *compressed) bool {
	if !o.DropZeroSpread || len(t.leaves) == 0 {
		return false
	}
	if o.DropBy == DropByReturn {
		return equal(t.outcomes())
	}
	// The compared values do not include the penalty for length. Two wrong answers, one of them too long, have
	// different returns, but are dropped: they would teach only to be short.
	values := make([]float64, len(t.leaves))
	for i, l := range t.leaves {
		values[i] = tree.filter(t.origin(l))
	}
	// Nearly equal values count as equal. The rewards of edges are added up, and 0.1 + 0.2 is not exactly 0.3.
	return equal(snap(values))
}

// filter returns the value of a leaf that [Options.DropZeroSpread] compares.
func (t Tree) filter(leaf int) float64 {
	if v := t.Nodes[leaf].Filter; v != nil {
		return *v
	}
	sum := t.Nodes[leaf].reward()
	for at := leaf; at != NoParent; at = t.Nodes[at].Parent {
		sum += t.Nodes[at].EdgeReward
	}
	return sum
}
