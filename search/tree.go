package search

import (
	"iter"
	"slices"

	"focus/rollout"
)

// NodeID numbers the nodes of a tree in the order in which they were added. The
// root is 0.
type NodeID = int32

// NoParent is the parent of a root.
const NoParent NodeID = -1

// Root is the id of a tree's root.
const Root NodeID = 0

// Node is a checkpoint and the edge that leads to it.
type Node struct {
	ID     NodeID
	Parent NodeID
	// Depth is the number of edges from the root.
	Depth int
	// State is the checkpoint. The root has the zero State.
	State rollout.State
	// Branchable says that the search may continue from here: the rollout has
	// not ended, this is a branch point, and the environment can branch here.
	Branchable bool
	// Expansion is the request that made the node. One expansion can make
	// several nodes.
	Expansion Expansion
	// Attempt is the number of tries that this edge took, from 1.
	Attempt int
	// Failure of the infrastructure; nil if there was none.
	Failure *rollout.Failure
	// Estimate of the value model; nil if there is none.
	Estimate *float64
	// Pruned says that the strategy left this finished rollout out of training,
	// or that it has sampled nothing and only repeats a sibling.
	Pruned bool
	// Replay is the number of tool calls that rebuild the environment of this
	// node, or 0 if it need not be rebuilt.
	Replay int

	Stats
	children []NodeID
}

// Stats are the statistics of a node and everything below it.
type Stats struct {
	// Visits counts the expansions from here or below that have a result.
	Visits int
	// InFlight counts those without a result: the unobserved samples of WU-UCT
	// (arXiv 1810.11755).
	InFlight int
	// Pending counts the expansions in flight that start at this node.
	Pending int
	// Returns is the sum over the Scored visits. A visit adds the return of its
	// rollout, or the estimate of its last checkpoint if the rollout has not
	// ended.
	Returns float64
	Scored  int

	// sum and valued are over the children that have a value.
	sum    float64
	valued int
}

// Q returns the mean result of all visits (leaf-mean). It returns false if no
// visit was scored.
func (n *Node) Q() (float64, bool) {
	if n.Scored == 0 {
		return 0, false
	}
	return n.Returns / float64(n.Scored), true
}

// V returns the child-mean value: the return of a finished rollout, else the
// mean over the children that have a value, else the estimate of the value
// model. It returns false if there is none of them.
func (n *Node) V() (float64, bool) {
	if n.State.Done() {
		return n.State.Return()
	}
	if n.valued > 0 {
		return n.sum / float64(n.valued), true
	}
	if n.Estimate != nil {
		return *n.Estimate, true
	}
	return 0, false
}

// Children returns the children in the order in which they were added. Do not
// change the slice.
func (n *Node) Children() []NodeID { return n.children }

// Probe reports whether the edge was played only to estimate a value.
func (n *Node) Probe() bool { return n.Expansion.Probe }

// BeginsApart reports whether the edge is the first of a rollout that is [Pick.Apart].
func (n *Node) BeginsApart() bool { return n.Expansion.Apart && n.Parent == n.Expansion.From }

// Hint returns what the edge into the node was given, or nil. Only the first edge of an expansion has its hint.
func (n *Node) Hint() *rollout.Hint {
	if n.Parent != n.Expansion.From {
		return nil
	}
	return n.Expansion.Hint
}

// Folds counts the rewrites of the context since the root. Those between given turns lie before the root.
func (n *Node) Folds() int {
	s := &n.State
	given := 0
	for given < s.Rewrites.Len() && s.Rewrites.At(given).At < len(s.Given) {
		given++
	}
	return s.Rewrites.Len() - given
}

// TreeOf returns, for a child of the root, the child of the root whose subtree
// it belongs to, often itself. See [Pick].
func (n *Node) TreeOf() NodeID {
	if n.Expansion.Tree != 0 {
		return n.Expansion.Tree
	}
	return n.ID
}

// Tree holds the checkpoints of one task.
type Tree struct {
	ID    rollout.TreeID
	Task  rollout.Task
	nodes []*Node

	isOutcomeAdaptive bool
}

// NewTree returns a tree with only a root.
func NewTree(id rollout.TreeID, task rollout.Task) *Tree {
	return &Tree{ID: id, Task: task, nodes: []*Node{{ID: Root, Parent: NoParent, Branchable: true}}}
}

// OutcomeAdaptive reports whether the search of the tree has used rewards or values to choose.
func (t *Tree) OutcomeAdaptive() bool { return t.isOutcomeAdaptive }

// Len returns the number of nodes.
func (t *Tree) Len() int { return len(t.nodes) }

// Node returns a node. It panics if there is no such id.
func (t *Tree) Node(id NodeID) *Node { return t.nodes[id] }

// Nodes iterates over all nodes in the order in which they were added, so
// parents come first.
func (t *Tree) Nodes() iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		for _, n := range t.nodes {
			if !yield(n) {
				return
			}
		}
	}
}

// Leaves iterates over the nodes without children. The root is never a leaf.
func (t *Tree) Leaves() iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		for _, n := range t.nodes[1:] {
			if len(n.children) == 0 && !yield(n) {
				return
			}
		}
	}
}

// Path iterates from a node up to the root, both included.
func (t *Tree) Path(id NodeID) iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		for at := id; at != NoParent; at = t.nodes[at].Parent {
			if !yield(t.nodes[at]) {
				return
			}
		}
	}
}

// Branch returns the ids from the root to a node.
func (t *Tree) Branch(id NodeID) []NodeID {
	out := make([]NodeID, t.nodes[id].Depth+1)
	for n := range t.Path(id) {
		out[n.Depth] = n.ID
	}
	return out
}

// Edge returns the turns between a node and its parent.
func (t *Tree) Edge(id NodeID) ([]*rollout.Turn, error) {
	n := t.nodes[id]
	if n.Parent == NoParent {
		return nil, nil
	}
	return n.State.Edge(t.nodes[n.Parent].State)
}

// Messages returns the episode of the main agent up to a node, whatever a context manager has removed. The root has
// the prompt and the given turns. Only a rollout shows them, so they are nil until one has begun.
func (t *Tree) Messages(id NodeID) []rollout.Message {
	if id != Root {
		e := t.nodes[id].State.Episode().Main()
		return slices.Concat(e.Prompt, e.Completion())
	}
	for _, child := range t.nodes[Root].children {
		if e := t.nodes[child].State.Episode().Main(); len(e.Prompt) > 0 {
			e.Replies = slices.DeleteFunc(slices.Clone(e.Replies), func(r rollout.Reply) bool { return r.At >= 0 })
			return slices.Concat(e.Prompt, e.Completion())
		}
	}
	return nil
}

// Subtrees returns the ids of each subtree, parents first. A subtree begins
// with a rollout from the root and has everything that was branched off it.
func (t *Tree) Subtrees() [][]NodeID {
	var out [][]NodeID
	of := make([]int, len(t.nodes))
	for _, n := range t.nodes[1:] {
		first := n.TreeOf()
		switch {
		case n.Depth > 1:
			of[n.ID] = of[n.Parent]
		case first != n.ID:
			of[n.ID] = of[first]
		default:
			of[n.ID] = len(out)
			out = append(out, nil)
		}
		out[of[n.ID]] = append(out[of[n.ID]], n.ID)
	}
	return out
}

// add adds a node and updates the values of its ancestors.
func (t *Tree) add(n Node) *Node {
	n.ID = NodeID(len(t.nodes))
	parent := t.nodes[n.Parent]
	n.Depth = parent.Depth + 1
	parent.children = append(parent.children, n.ID)
	t.nodes = append(t.nodes, &n)
	if v, ok := n.V(); ok && n.Failure == nil {
		t.revalue(parent, nil, v)
	}
	return &n
}

// revalue updates a node and its ancestors after the value of a child changed
// from was to v. If the child had no value before, was is nil.
func (t *Tree) revalue(n *Node, was *float64, v float64) {
	for {
		var before *float64
		if b, ok := n.V(); ok {
			before = &b
		}
		if was == nil {
			n.sum, n.valued = n.sum+v, n.valued+1
		} else {
			n.sum += v - *was
		}
		if n.Parent == NoParent {
			return
		}
		v, was, n = n.sum/float64(n.valued), before, t.nodes[n.Parent]
	}
}

// visited updates the statistics on the path of an expansion that has a result.
func (t *Tree) visited(end *Node) {
	v, scored := 0.0, false
	if end.Failure == nil {
		v, scored = end.V()
	}
	for n := range t.Path(end.ID) {
		n.Visits++
		if scored {
			n.Returns, n.Scored = n.Returns+v, n.Scored+1
		}
	}
}

// addInFlight adds to the number of expansions in flight from a node.
func (t *Tree) addInFlight(from NodeID, by int) {
	t.nodes[from].Pending += by
	for n := range t.Path(from) {
		n.InFlight += by
	}
}
