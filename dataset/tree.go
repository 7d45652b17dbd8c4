package dataset

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"focus/rollout"
)

// Tree is the finished search tree of one task. It is built, checked and
// written as a whole. Independent rollouts are a root with one child for each.
type Tree struct {
	ID    rollout.TreeID
	Group rollout.GroupID
	Task  rollout.Task
	// Tools are what the model could call in the turns that do not record their own.
	Tools []rollout.ToolSchema
	// OutcomeAdaptive says that the search used rewards or values to choose.
	OutcomeAdaptive bool
	// ZeroSpread says that all scored rollouts of the tree have the same return.
	ZeroSpread bool
	// GivenTurns is how many turns were given before the root, as part of the prompt.
	GivenTurns int
	// Text decodes ids without special tokens. If it is nil, the rows have no [VolatileInfo].Outline.
	Text func([]rollout.TokenID) string `json:"-"`
	// Nodes has the root first, and each parent before its children. The index
	// of a node is its number in the files.
	Nodes []Checkpoint
}

// Checkpoint is a node of a search tree and the edge that leads to it. The
// turns of the edge are those that State has and the parent's State does not
// have. If State has ended and the node has no children, a rollout ended here.
type Checkpoint struct {
	// Parent is [NoParent] at the root.
	Parent int32
	// State is the zero State at the root.
	State rollout.State

	// The fields from Visits to Pass come from the search; see [Node].
	Visits    int
	Value     *float64
	Prior     *float64
	Proposal  string
	Allocator string
	Pass      int
	// Note says why the search chose the edge, such as the reason of a judge.
	Note string
	// Apart says that a rollout begins again with this edge, so its rows never train the turns before it.
	Apart bool

	// Advantages has one number for each turn of the edge. It is nil if there is
	// no credit. All turns have the same Weight, unless Weights has one for each. There, 0 masks a turn.
	Advantages []float64
	Weight     float64
	Weights    []float64
	// Agents takes the place of these if the agents of a program have their own scores. It has their credit by
	// name, and is set on all nodes of the tree or on none.
	Agents map[string]AgentCredit

	// Rollout is the id of the rollout that ended here. This field and those
	// below are used only if one did.
	Rollout rollout.RolloutID
	// Attempt is the number of tries of the rollout, from 1; 0 means 1.
	Attempt int
	// Estimate is what the value model has said of the finished rollout, or nil.
	Estimate *float64
	// EstimatedReward is [Info].EstimatedReward.
	EstimatedReward *float64 `json:",omitempty"`
	// Lots is [Info].Lots.
	Lots []LotInfo `json:",omitempty"`
	// Earned has the part of the rollout's return that had counted before each of its turns, where that is not 0. If it
	// is nil, the rows have no [VolatileInfo].Earned.
	Earned map[*rollout.Turn]float64 `json:"-"`
	// Probe marks a rollout that only estimates a value.
	Probe bool
	// LeftOut says why the rollout is not trained, such as InvalidPruned,
	// InvalidZeroSpread or InvalidOverlong. It is empty if the rollout is
	// trained.
	LeftOut string
}

// Rows has the rows of a tree.
type Rows struct {
	Samples []*Sample
	Nodes   []*Node
	// Seconds has the time of each rollout, by the node at which it ended. It can be nil. Only [Entry] shows it.
	Seconds map[int32]rollout.Seconds
	// Outcome is what a resumed job must know of the tree, so that it need not read the rows; see [Run.Outcomes]. Give it
	// to all trees of a run, or to none.
	Outcome json.RawMessage

	unplayed unplayedTrees
	// memory is nil unless the rows come from [Build].
	memory *columns
	// prefixes is nil unless the rows come from [Build].
	prefixes map[*Sample]fingerprint
	// files is nil unless the rows come from [Build].
	files pictureFiles
}

// place is the position of a turn in its tree.
type place struct {
	node  int32
	index int
}

// edges returns the turns between each node and its parent, and the place of
// each turn. It returns an error if the nodes are not a tree or a turn is on
// two edges.
func (t Tree) edges() ([][]*rollout.Turn, map[*rollout.Turn]place, error) {
	if len(t.Nodes) == 0 {
		return nil, nil, errors.New("the tree has no nodes")
	}
	edges, places := make([][]*rollout.Turn, len(t.Nodes)), map[*rollout.Turn]place{}
	for i, n := range t.Nodes {
		var parent rollout.State
		switch {
		case i == 0 && n.Parent != NoParent:
			return nil, nil, fmt.Errorf("node 0 has parent %d: the root must be first", n.Parent)
		case i > 0 && (n.Parent < 0 || int(n.Parent) >= i):
			return nil, nil, fmt.Errorf("node %d has parent %d: there must be one root, and parents before their children", i, n.Parent)
		case i > 0:
			parent = t.Nodes[n.Parent].State
		}
		turns, err := n.State.Edge(parent)
		if err != nil {
			return nil, nil, fmt.Errorf("node %d: %w", i, err)
		}
		if n.Advantages != nil && len(n.Advantages) != len(turns) {
			return nil, nil, fmt.Errorf("node %d: %d advantages for %d turns", i, len(n.Advantages), len(turns))
		}
		if n.Weights != nil && len(n.Weights) != len(turns) {
			return nil, nil, fmt.Errorf("node %d: %d weights for %d turns", i, len(n.Weights), len(turns))
		}
		for k, turn := range turns {
			if at, ok := places[turn]; ok {
				return nil, nil, fmt.Errorf("turn %d of node %d is also turn %d of node %d", k, i, at.index, at.node)
			}
			places[turn] = place{int32(i), k}
		}
		edges[i] = turns
	}
	return edges, places, nil
}

// branch returns the nodes from the root to a node.
func (t Tree) branch(node int32) []int32 {
	var out []int32
	for ; node != NoParent; node = t.Nodes[node].Parent {
		out = append(out, node)
	}
	slices.Reverse(out)
	return out
}

// rewoundTo returns the node of a branch that is [Checkpoint.Apart], and the number of replies before its
// edge. It returns the root and nil if there is none.
func (t Tree) rewoundTo(branch []int32) (start int32, replies *int) {
	for _, n := range slices.Backward(branch) {
		if c := t.Nodes[n]; c.Apart {
			return n, new(max(t.GivenTurns, t.Nodes[c.Parent].State.Replies()))
		}
	}
	return 0, nil
}

// rollouts returns the branch of each rollout that ended, depth first, so that
// rollouts with long shared prefixes are neighbours.
func (t Tree) rollouts() [][]int32 {
	inner := make([]bool, len(t.Nodes))
	for _, n := range t.Nodes[1:] {
		inner[n.Parent] = true
	}
	var out [][]int32
	for i, n := range t.Nodes {
		if !inner[i] && n.State.Done() {
			out = append(out, t.branch(int32(i)))
		}
	}
	slices.SortFunc(out, slices.Compare)
	return out
}
