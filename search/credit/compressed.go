package credit

// edge is an edge of the compressed tree: a run of nodes where only the last
// may have more than one child.
type edge struct {
	parent   int
	children []int
	run      []int
	// earned is the sum of the run's edge rewards. It is not discounted, so that
	// the number of nodes in a run does not matter.
	earned float64
	// reward of the leaf.
	reward float64
	// leaves and trained count the leaves at or below the edge. Probes are
	// leaves but not trained.
	leaves, trained int
	// width is the number of children that share the weight of the run's last node; see [compressed.widths].
	// split is the product of the widths from the parent to that node, by which the weight is divided on the way.
	width int
	split float64
	// kept is the part of the weight at the end of the run that reaches trained leaves. Failed ones take the rest.
	kept float64
}

func (e *edge) isLeaf() bool { return len(e.children) == 0 }

// compressed is a tree without masked leaves, where each run of nodes without
// branches is one edge. Edge 0 has no nodes and ends at the root. Parents come
// before children.
type compressed struct {
	nodes []Node
	root  int
	edges []edge
	// leaves has the edges with a reward, in the order of their nodes.
	leaves []int
	// failed has the nodes of the leaves that take a share of the weight with them.
	failed []int
}

// compress removes masked leaves and the nodes above them that have no other
// leaf. Then it joins the nodes of each run.
func compress(tree Tree) (*compressed, error) {
	kids, root, err := tree.children()
	if err != nil {
		return nil, err
	}
	kids = alive(tree, kids)
	t := &compressed{nodes: tree.Nodes, root: root, edges: []edge{{parent: NoParent}}}
	ends := []int{root}
	for at := 0; at < len(t.edges); at++ {
		for _, c := range kids[ends[at]] {
			ends = append(ends, t.join(at, c, kids))
		}
	}
	t.count(ends)
	for i := range tree.Nodes {
		if tree.Nodes[i].hasFailed() {
			t.failed = append(t.failed, i)
		}
	}
	t.divide()
	return t, nil
}

// alive returns the children that have a scored leaf at or below them.
func alive(t Tree, kids [][]int) [][]int {
	up := make([]bool, len(t.Nodes))
	for i, n := range t.Nodes {
		for at := i; n.Reward != nil && at != NoParent && !up[at]; at = t.Nodes[at].Parent {
			up[at] = true
		}
	}
	out := make([][]int, len(kids))
	for i := range kids {
		for _, c := range kids[i] {
			if up[c] {
				out[i] = append(out[i], c)
			}
		}
	}
	return out
}

// join makes an edge of the run that starts at a node. It returns the last node
// of the run.
func (t *compressed) join(parent, first int, kids [][]int) (end int) {
	e := edge{parent: parent}
	for end = first; ; end = kids[end][0] {
		e.run = append(e.run, end)
		e.earned += t.nodes[end].EdgeReward
		if len(kids[end]) != 1 {
			break
		}
	}
	e.reward = t.nodes[end].reward()
	t.edges[parent].children = append(t.edges[parent].children, len(t.edges))
	t.edges = append(t.edges, e)
	return end
}

func (t *compressed) count(ends []int) {
	leafOf := make([]int, len(t.nodes))
	for i := len(t.edges) - 1; i > 0; i-- {
		k := &t.edges[i]
		if k.isLeaf() {
			k.leaves, leafOf[ends[i]] = 1, i
			if !t.nodes[ends[i]].Probe {
				k.trained = 1
			}
		}
		t.edges[k.parent].leaves += k.leaves
		t.edges[k.parent].trained += k.trained
	}
	for _, i := range leafOf {
		if i > 0 {
			t.leaves = append(t.leaves, i)
		}
	}
}

// path returns the edges from the root to a leaf.
func (t *compressed) path(leaf int) []int {
	n := 0
	for at := leaf; at != 0; at = t.edges[at].parent {
		n++
	}
	out := make([]int, n)
	for at := leaf; at != 0; at = t.edges[at].parent {
		n--
		out[n] = at
	}
	return out
}

// origin returns the node of a leaf.
func (t *compressed) origin(leaf int) int {
	run := t.edges[leaf].run
	return run[len(run)-1]
}

// outcomes returns the outcome of each leaf: R_ℓ plus the rewards of the edges
// on its path, without discount.
func (t *compressed) outcomes() []float64 {
	got := make([]float64, len(t.edges))
	for i := 1; i < len(t.edges); i++ {
		got[i] = got[t.edges[i].parent] + t.edges[i].earned
	}
	out := make([]float64, len(t.leaves))
	for i, l := range t.leaves {
		out[i] = got[l] + t.edges[l].reward
	}
	return snap(out)
}

// under returns, for each edge, the indices in t.leaves of the leaves below it.
func (t *compressed) under() [][]int {
	out := make([][]int, len(t.edges))
	for i, l := range t.leaves {
		for at := l; at != NoParent; at = t.edges[at].parent {
			out[at] = append(out[at], i)
		}
	}
	return out
}
