package search

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
)

// TreeGRPO plays some rollouts from the root and then more rollouts from their
// turns, which are drawn uniformly (Tree-GRPO, arXiv 2509.21240). It uses no
// outcomes. The fields are M, N, L and K in the paper.
type TreeGRPO struct {
	// Trees is the number of rollouts from the root. Each starts a subtree.
	// Default 2.
	Trees int `yaml:"trees"`
	// Nodes is the number of nodes that each round draws from a subtree. The same node
	// can be drawn twice. Default 2.
	Nodes int `yaml:"nodes"`
	// Rounds is the number of rounds that branch after the first rollouts. Default 1.
	Rounds int `yaml:"rounds"`
	// Keep is the number of rollouts of each subtree that are trained, drawn at
	// random. 0 trains all. Default 3, as in the paper.
	Keep int `yaml:"keep"`
}

// DefaultTreeGRPO has the values of the paper's scripts.
func DefaultTreeGRPO() TreeGRPO { return TreeGRPO{Trees: 2, Nodes: 2, Rounds: 1, Keep: 3} }

// Validate reports every field out of range.
func (c TreeGRPO) Validate() error {
	return errors.Join(
		atLeast(map[string]bound{"trees": {c.Trees, 1}, "nodes": {c.Nodes, 1}, "rounds": {c.Rounds, 0}, "keep": {c.Keep, 0}}),
		limited("trees × nodes × rounds", c.Trees, c.Nodes, c.Rounds),
	)
}

// Strategy returns a pass for the first rollouts and one for each round.
func (c TreeGRPO) Strategy() Strategy {
	s := Strategy{
		Name: "tree-grpo", Credit: "tree-grpo", PlaysToEnd: true, Rollouts: c.Trees * (1 + c.Nodes*c.Rounds),
		Passes: []Pass{{Allocator: Roots{Count: c.Trees, Keep: true}}},
	}
	for range c.Rounds {
		s.Passes = append(s.Passes, Pass{Allocator: RandomNodes{PerTree: c.Nodes}})
	}
	s.PlannedRollouts = s.Rollouts
	if c.Keep > 0 {
		s.PlannedRollouts = c.Trees * min(c.Keep, 1+c.Nodes*c.Rounds)
		s.Prune = func(t *Tree, v *View) []NodeID { return pruneAll(t, v, c.Keep) }
	}
	return s
}

// RandomNodes plays rollouts from randomly drawn nodes to their end. It draws
// in each of [Tree.Subtrees], uniformly and with replacement, from the root and
// all branchable nodes. A rollout that starts at the root belongs to the
// subtree that it was drawn for.
type RandomNodes struct {
	// PerTree is the number of nodes that are drawn in each subtree; at least 1.
	PerTree int
}

// Name returns "random".
func (RandomNodes) Name() string { return "random" }

// Traits says that it continues inner nodes with hindsight: a node is drawn less often if its rollout goes on for longer.
func (RandomNodes) Traits() Traits { return Traits{Inner: true, Hindsight: true} }

// Open draws all nodes of the pass from those that the tree has now.
func (a RandomNodes) Open(v *View) Selector {
	out := &queue{view: v}
	for i, tree := range v.Tree().Subtrees() {
		r := v.Rand("random nodes " + strconv.Itoa(v.Tree().Len()) + " " + strconv.Itoa(i))
		open := slices.DeleteFunc(slices.Clone(tree), func(id NodeID) bool { return !v.Room(v.Tree().Node(id)) })
		open = append([]NodeID{Root}, open...)
		for range a.PerTree {
			out.add(Pick{From: open[r.IntN(len(open))], Tree: tree[0], Keep: true}, 1)
		}
	}
	return out
}

// pruneAll returns all finished rollouts of each subtree except keep random
// ones.
func pruneAll(t *Tree, v *View, keep int) []NodeID {
	var out []NodeID
	for i, tree := range t.Subtrees() {
		var done []NodeID
		for _, id := range tree {
			if n := t.Node(id); n.State.Done() && n.Failure == nil {
				done = append(done, id)
			}
		}
		out = append(out, without(done, keep, v.Rand("prune "+strconv.Itoa(i)))...)
	}
	slices.Sort(out)
	return out
}

// without returns ids without keep random ones.
func without(ids []NodeID, keep int, r *rand.Rand) []NodeID {
	r.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids[min(keep, len(ids)):]
}

// bound is a number and its minimum.
type bound struct{ value, least int }

// atLeast reports the fields below their minimum, sorted by name.
func atLeast(fields map[string]bound) error {
	var names []string
	for name, b := range fields {
		if b.value < b.least {
			names = append(names, fmt.Sprintf("%s is %d, must be at least %d", name, b.value, b.least))
		}
	}
	slices.Sort(names)
	return joined(names)
}
