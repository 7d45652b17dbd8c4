package credit

import (
	"fmt"
	"math"
	"slices"

	"focus/rollout"
)

// NoParent is the parent of the root.
const NoParent = -1

// Node is a node of a search tree and the edge that leads to it, as numbers.
type Node struct {
	// Parent is the index of the parent in [Tree.Nodes], or [NoParent].
	Parent int
	// Subtree says which subtree a leaf belongs to. Only [TreeGRPO] uses it.
	Subtree int
	// Reward of a leaf. It is nil for inner nodes, and for a rollout without a
	// score or with a failure of the infrastructure.
	Reward *float64
	// Probe marks a rollout that only estimates values. It counts in every value
	// and baseline, but is not trained.
	Probe bool
	// Failed marks a leaf that was to be trained, but has no Reward. Its share of the weight then goes to no other
	// rollout. Any other leaf without a Reward is as if it were not in the tree.
	Failed bool `json:",omitempty"`
	// Chance is the chance with which a lot has let the edge be played, or 0 if there was no lot. Stopped marks the
	// leaf of a path that its lot has ended. Such a leaf has no turns, and needs a Reward, which counts as 0.
	Chance  float64 `json:",omitempty"`
	Stopped bool    `json:",omitempty"`
	// Truncated marks a rollout that was cut off; see [Options.Overlong].
	Truncated bool
	// EdgeReward was earned between the parent and this node. It is not part of
	// Reward.
	EdgeReward float64
	// Shaping has the Q of each turn of the edge, for [FoldShape]. Nil means 0
	// for all.
	Shaping []float64
	// Turns and Tokens are the numbers of sampled turns and tokens of the edge.
	Turns, Tokens int
	// Filter is the value of a leaf that [Options.DropZeroSpread] compares: the one
	// that [Options.DropBy] names. Nil means Reward plus the rewards of the edges.
	Filter *float64
	// Apart says that the rollouts through this edge are compared only with those through the other such
	// edges of its parent. They give no credit to the edges above, and change no baseline there.
	Apart bool
	// Hint names what an edge with Apart was given, if anything. Its rollouts are compared only with those that have
	// the same Hint, and give the parent no value.
	Hint string
	// Mistake is the turn at which the rollout of a leaf went wrong, for the method [Mistake]. It counts
	// the Turns from the root, from 0. Leave it nil for other methods.
	Mistake *int
	// MistakeTurns is the number of turns from there on that are the segments of that reply. 0 means 1.
	MistakeTurns int
	// End is the rollout that has ended at a leaf, for [Leaf].End. It can be nil, and no built-in method reads it.
	End *rollout.State `json:"-"`
}

// Tree is the search tree of one task. Nodes may be in any order.
type Tree struct {
	// Task names the tree in errors.
	Task  string
	Nodes []Node
	// Planned is the weight of the root: the number of rollouts that the search has planned before it sampled,
	// or [FirstRollouts]. With 0, the root weighs as much as the rollouts that are trained. That is biased if their
	// number depends on the replies, as it does when a rollout ends before its fork.
	Planned int
}

// FirstRollouts as [Tree.Planned] gives the root the weight 1 for each trained edge that begins there, as in a group.
const FirstRollouts = -1

// children returns the children of each node, in ascending order, and the root.
// It returns an error if the nodes are not a tree.
func (t Tree) children() (kids [][]int, root int, _ error) {
	kids = make([][]int, len(t.Nodes))
	var order []int
	for i, n := range t.Nodes {
		switch {
		case n.Parent == NoParent:
			order = append(order, i)
		case n.Parent < 0 || n.Parent >= len(t.Nodes):
			return nil, 0, t.errorf("node %d: parent %d of %d nodes", i, n.Parent, len(t.Nodes))
		default:
			kids[n.Parent] = append(kids[n.Parent], i)
		}
	}
	if len(order) != 1 {
		return nil, 0, t.errorf("%d roots, want 1", len(order))
	}
	for at := 0; at < len(order); at++ {
		order = append(order, kids[order[at]]...)
	}
	if len(order) != len(t.Nodes) {
		return nil, 0, t.errorf("%d of %d nodes do not descend from the root", len(t.Nodes)-len(order), len(t.Nodes))
	}
	for i, n := range t.Nodes {
		if err := n.check(len(kids[i]) > 0); err != nil {
			return nil, 0, t.errorf("node %d: %w", i, err)
		}
	}
	return kids, order[0], nil
}

func (t Tree) errorf(format string, args ...any) error {
	return fmt.Errorf("tree of task %s: %w", t.Task, fmt.Errorf(format, args...))
}

func (n Node) check(inner bool) error {
	for _, x := range append([]float64{n.EdgeReward, n.reward()}, n.Shaping...) {
		if math.IsNaN(x) || math.IsInf(x, 0) {
			return fmt.Errorf("%v is not a reward", x)
		}
	}
	switch {
	case n.Turns < 0 || n.Tokens < 0:
		return fmt.Errorf("%d turns and %d tokens, must be at least 0", n.Turns, n.Tokens)
	case !(n.Chance >= 0 && n.Chance <= 1):
		return fmt.Errorf("the chance is %v, must be from 0 to 1", n.Chance)
	case n.Stopped && (n.Chance == 0 || n.Turns > 0 || inner):
		return fmt.Errorf("a stopped node must be a leaf with a chance and without turns")
	case n.Failed && inner:
		return fmt.Errorf("a node with children has failed, but only leaves can")
	case n.Shaping != nil && len(n.Shaping) != n.Turns:
		return fmt.Errorf("shaping for %d turns on an edge with %d", len(n.Shaping), n.Turns)
	case n.Reward != nil && inner:
		return fmt.Errorf("a node with children has a reward, but only leaves may have one")
	case n.Parent == NoParent && (n.Reward != nil || n.EdgeReward != 0 || n.Turns != 0 || n.Tokens != 0):
		return fmt.Errorf("the root has rewards, turns or tokens, but no edge leads to it")
	}
	return nil
}

func (n Node) reward() float64 {
	if n.Reward == nil {
		return 0
	}
	return *n.Reward
}

// shaping returns the Q of an edge whose turns all have the same.
func (n Node) shaping() float64 {
	if len(n.Shaping) == 0 {
		return 0
	}
	return n.Shaping[0]
}

// cut splits edges so that all turns of an edge have the same Shaping, and each
// mistake is an edge of its own. A node keeps its index and the last turns. The
// turns before them become new nodes after all others. For a [TurnFunc], each turn is an edge.
func (t Tree) cut(m Method) (Tree, error) {
	byTurn := m.Abilities().ByTurn
	mistakes, err := t.mistakes()
	if err != nil {
		return t, err
	}
	nodes := slices.Clone(t.Nodes)
	for i, n := range t.Nodes {
		if n.Shaping == nil && mistakes == nil && !byTurn {
			continue
		}
		from := 0
		for at := 1; at < n.Turns; at++ {
			sameShaping := n.Shaping == nil || n.Shaping[at] == n.Shaping[at-1]
			if !byTurn && sameShaping && !mistakes[edgeTurn{i, at}] && !mistakes[edgeTurn{i, at - 1}] {
				continue
			}
			before := Node{Parent: nodes[i].Parent, Subtree: n.Subtree, Turns: at - from, Apart: nodes[i].Apart, Hint: nodes[i].Hint}
			if n.Shaping != nil {
				before.Shaping = n.Shaping[from:at]
				nodes[i].Shaping = n.Shaping[at:]
			}
			before.Chance = nodes[i].Chance
			nodes[i].Chance = 0
			nodes[i].Apart = false
			nodes[i].Hint = ""
			nodes[i].Parent = len(nodes)
			nodes[i].Turns = n.Turns - at
			nodes, from = append(nodes, before), at
		}
	}
	t.Nodes = nodes
	return t, nil
}
