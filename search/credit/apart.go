package credit

import (
	"maps"
	"slices"
)

// comparison is a set of rollouts that share a baseline, as a tree without the others.
type comparison struct {
	*compressed
	// start is the node whose [Node.Apart] children they pass, or NoParent for those that pass none.
	start int
}

// comparisons divides the rollouts of a tree. whole is the same tree, compressed.
func comparisons(tree Tree, whole *compressed) ([]comparison, error) {
	if !slices.ContainsFunc(tree.Nodes, func(n Node) bool { return n.Apart }) {
		return []comparison{{whole, NoParent}}, nil
	}
	leaves := map[int][]int{}
	for _, l := range whole.leaves {
		start := tree.startOf(whole.origin(l))
		leaves[start] = append(leaves[start], whole.origin(l))
	}
	var out []comparison
	for _, start := range slices.Sorted(maps.Keys(leaves)) {
		own := Tree{Task: tree.Task, Nodes: slices.Clone(tree.Nodes)}
		for i := range own.Nodes {
			own.Nodes[i].Reward = nil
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

// startOf returns the parent of the last [Node.Apart] edge on the way to a node, or NoParent.
func (t Tree) startOf(node int) int {
	for ; node != NoParent; node = t.Nodes[node].Parent {
		if t.Nodes[node].Apart {
			return t.Nodes[node].Parent
		}
	}
	return NoParent
}

// own removes the edges up to the start from a row, which are only its context.
func (c comparison) own(r row) row {
	from := slices.Index(r.branch, c.start) + 1
	return row{r.branch[from:], r.advantages[from:], r.omega}
}

// valued reports whether the comparison gives a node its value: its own nodes, and its start unless that
// is the root. The value that the start had before comes from a rollout that was chosen for its outcome.
func (c comparison) valued(tree Tree, node int) bool {
	if node == c.root {
		return c.start == NoParent
	}
	return c.start == NoParent || node == c.start || tree.startOf(node) == c.start
}
