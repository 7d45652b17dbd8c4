package credit

// Pairs is the estimator for rollouts that are each doubled at a fixed turn. Let m be the mean outcome of the other
// pairs. The shared turns of a pair get its mean outcome minus m. Each branch gets R − (R of its twin + m)/2.
//
// It works on any tree: an edge gets its value minus a baseline, which is the mean of the values of its siblings and
// the baseline of the edge above. No baseline contains a rollout through its own edge. So with child-mean it is
// unbiased like [TDLOO], whose baseline at a fork of two is a single rollout. On a group it is [BaseRLOO].
// It does not discount.
type Pairs struct{}

// ID returns the estimator's name, tree.pairs.
func (Pairs) ID() string { return "tree.pairs" }

// Validate returns nil, because the estimator has no parameters.
func (Pairs) Validate() error { return nil }

func (Pairs) apply(t *compressed, o Options) applied {
	o.Gamma = 1
	values := t.values(o)
	advantages := make([]float64, len(t.edges))
	isCompared := make([]bool, len(t.edges))
	for p, fork := range t.edges {
		rivals, _ := t.gains(p, values, o.Gamma)
		if isCompared[p] {
			// The baseline of the edge above joins the siblings as one more rival. The rewards of that edge are left
			// out of it, as they are left out of the siblings' gains.
			rivals = append(rivals, values[p]-advantages[p])
		}
		if len(rivals) < 2 {
			// A single edge without a baseline above it has nothing to be compared with.
			continue
		}
		gaps := BaseRLOO.advantages(snap(rivals), o)
		for i, child := range fork.children {
			advantages[child] = *gaps[i]
			isCompared[child] = true
		}
	}
	return applied{rows: t.spreadEdges(advantages), values: values}
}
