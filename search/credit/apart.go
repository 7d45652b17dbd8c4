package credit

import (
	"cmp"
	"maps"
	"slices"
)

// comparison is a set of rollouts that share a baseline. It has the form of a tree without the other rollouts.
type comparison struct {
	*compressed
	branchOrigin
}

// branchOrigin says where the rollouts that share a baseline have branched off, and with which hint.
type branchOrigin struct {
	// start is the node at which the rollouts branch off through an edge with [Node.Apart]. It is
	// NoParent for the rollouts that have no such edge.
	start int
	// hint is the [Node.Hint] of the edge through which the rollouts branch off.
	hint string
}

func (d branchOrigin) compare(other branchOrigin) int {
	return cmp.Or(cmp.Compare(d.start, other.start), cmp.Compare(d.hint, other.hint))
}

// comparisons divides the rollouts of a tree by their baseline. all is the same tree, compressed.
//
// Take a group of 8 that has failed, and 4 branches from before the mistake of one of them. The 8 are
// one comparison, and the 4 another. So a branch that succeeds gives the 8 no negative advantage.
func comparisons(tree Tree, all *compressed) ([]comparison, error) {
	if !slices.ContainsFunc(tree.Nodes, func(n Node) bool { return n.Apart }) {
		return []comparison{{all, branchOrigin{start: NoParent}}}, nil
	}
	leaves := map[branchOrigin][]int{}
	for _, l := range all.leaves {
		start := tree.startOf(all.origin(l))
		leaves[start] = append(leaves[start], all.origin(l))
	}
	var out []comparison
	for _, start := range slices.SortedFunc(maps.Keys(leaves), branchOrigin.compare) {
		// Each comparison is a copy of the tree without the rewards of the other rollouts. A rollout without a reward
		// changes no baseline, so this removes them while every node keeps its number.
		own := Tree{Task: tree.Task, Nodes: slices.Clone(tree.Nodes)}
		for i := range own.Nodes {
			own.Nodes[i].Reward = nil
			own.Nodes[i].Failed = own.Nodes[i].Failed && tree.Nodes[i].Reward == nil && tree.startOf(i) == start
		}
		for _, leaf := range leaves[start] {
			own.Nodes[leaf].Reward = tree.Nodes[leaf].Reward
		}
		t, err := compress(own)
		if err != nil {
			return nil, err
		}
		out = append(out, comparison{t, start})
	}
	return out, nil
}

// startOf returns where the rollout through a node has last branched off with [Node.Apart], and with which hint.
func (t Tree) startOf(node int) branchOrigin {
	for ; node != NoParent; node = t.Nodes[node].Parent {
		if t.Nodes[node].Apart {
			return branchOrigin{t.Nodes[node].Parent, t.Nodes[node].Hint}
		}
	}
	return branchOrigin{start: NoParent}
}

// own returns a rollout's advantages without the edges above the start of its comparison. The branches did not sample
// these edges, so their outcome gives them no credit.
func (c comparison) own(r row) row {
	// If the comparison has no start, the index is -1, so the whole rollout stays.
	from := slices.Index(r.branch, c.start) + 1
	return row{r.branch[from:], r.advantages[from:], r.omega}
}

// weight returns the total weight that the rollouts of a comparison share. planned is [Tree.Planned].
//
// A rollout that answers before its fork gets no branches. If the weight counted rollouts, going on would make the
// whole tree count more. After a bad start that is a punishment, also if going on raises the reward.
func (c comparison) weight(rows []row, planned int) int {
	if len(rows) == 0 {
		return 0
	}
	if planned == 0 {
		return len(rows) + len(c.failed)
	}
	if planned != FirstRollouts && c.start == NoParent {
		return planned
	}
	first := map[int]bool{}
	for _, r := range rows {
		first[r.branch[0]] = true
	}
	// A failed rollout counts too, because [compressed.omegas] has set its share aside.
	for _, node := range c.failed {
		for c.nodes[node].Parent != c.start && c.nodes[node].Parent != c.root {
			node = c.nodes[node].Parent
		}
		first[node] = true
	}
	return len(first)
}

// valued reports whether a node's value is computed from the rollouts of this comparison.
func (c comparison) valued(tree Tree, node int) bool {
	if c.start == NoParent {
		return true
	}
	if node == c.root {
		// The value of the task comes from its independent rollouts, also if branches start at the root.
		return false
	}
	// The node at which the branches start gets its value from them. Its earlier value came from a rollout that was
	// chosen because it had failed, and so was too low. But hinted branches give it no value: a success after a hint
	// says nothing about the node without the hint.
	return node == c.start && c.hint == "" || tree.startOf(node) == c.branchOrigin
}

// spreadOf reports whether a group is dropped, and whether it has zero variance; see [Credit.Dropped] and
// [Credit.ZeroSpread]. If all rollouts with a hint succeed and all others fail, the rewards differ and still no rollout
// has an advantage. So with hints, the rewards must differ among rollouts that share a baseline.
func (o Options) spreadOf(tree Tree, whole *compressed, all []comparison) (dropped, zero bool) {
	if !slices.ContainsFunc(all, func(c comparison) bool { return c.hint != "" }) {
		all = []comparison{{compressed: whole}}
	}
	dropped, zero = true, true
	for _, c := range all {
		dropped = dropped && o.drops(tree, c.compressed)
		zero = zero && len(c.leaves) > 0 && equal(c.outcomes())
	}
	return dropped, dropped || zero
}
