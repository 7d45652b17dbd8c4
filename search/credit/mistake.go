package credit

import (
	"errors"
	"fmt"
	"slices"
)

// Mistake punishes the one reply at which a failed rollout went wrong, and none of its other turns:
//
//	A(turn, ℓ) = min(A_ℓ, 0) − Penalty   at [Node.Mistake]
//	A(turn, ℓ) = max(A_ℓ, 0)             at its other turns
//
// A_ℓ is the advantage of the base. A rollout without a mistake has it at every turn. So a group in
// which all rollouts fail has advantages too, and [Options.DropZeroSpread] keeps it.
type Mistake struct {
	// Base is the estimator that compares whole rollouts: grpo, drgrpo or rloo. Default grpo.
	Base Base `yaml:"base"`
	// Penalty is subtracted from the advantage of the turn of a mistake. Default 1.
	Penalty float64 `yaml:"penalty"`
}

// ID returns the estimator's name with its parameters, such as turn.mistake{grpo}(1).
func (m Mistake) ID() string { return fmt.Sprintf("turn.mistake{%s}(%v)", m.Base, m.Penalty) }

// Validate returns an error that names each parameter that is out of range.
func (m Mistake) Validate() error {
	err := m.Base.Validate()
	if !(m.Penalty > 0 && m.Penalty <= maxParameter) {
		err = errors.Join(err, fmt.Errorf("penalty: %v, must be above 0 and at most %g", m.Penalty, maxParameter))
	}
	return err
}

func (m Mistake) apply(t *compressed, o Options) applied {
	rows := Broadcast{m.Base}.apply(t, o).rows
	for i, l := range t.leaves {
		leaf := t.nodes[t.origin(l)]
		if leaf.Mistake == nil || rows[i] == nil {
			continue
		}
		// [Tree.cut] has made each turn of the mistake an edge of its own.
		at, turn := 0, 0
		for _, k := range t.path(l) {
			for _, n := range t.edges[k].run {
				if *leaf.Mistake <= turn && turn < leaf.mistakeEnd() {
					rows[i][at] = min(rows[i][at], 0) - m.Penalty
				} else {
					rows[i][at] = max(rows[i][at], 0)
				}
				at++
				turn += t.nodes[n].Turns
			}
		}
	}
	return applied{rows: rows}
}

// mistakeEnd returns the index of the first turn after a rollout's mistake.
func (n Node) mistakeEnd() int { return *n.Mistake + max(1, n.MistakeTurns) }

// hasMistake reports whether a scored rollout has a [Node.Mistake].
func (t *compressed) hasMistake() bool {
	return slices.ContainsFunc(t.leaves, func(l int) bool { return t.nodes[t.origin(l)].Mistake != nil })
}

// edgeTurn identifies a turn by the node to which its edge leads, and by its index in that edge.
type edgeTurn struct{ node, turn int }

// mistakes returns the turns that are the mistake of some rollout.
func (t Tree) mistakes() (map[edgeTurn]bool, error) {
	var found map[edgeTurn]bool
	for leaf, n := range t.Nodes {
		if n.Mistake == nil {
			continue
		}
		if found == nil {
			found = map[edgeTurn]bool{}
		}
		for turn := *n.Mistake; turn < n.mistakeEnd(); turn++ {
			at, ok := t.turnAt(leaf, turn)
			if !ok {
				return nil, t.errorf("node %d: its mistake is turn %d, which the rollout does not have", leaf, turn)
			}
			found[at] = true
		}
	}
	return found, nil
}

// turnAt finds the edge that has a rollout's turn with a given index. The index counts from 0 at the root.
func (t Tree) turnAt(leaf, turn int) (edgeTurn, bool) {
	var path []int
	for at := leaf; at != NoParent; at = t.Nodes[at].Parent {
		path = append(path, at)
	}
	for _, at := range slices.Backward(path) {
		if turn < t.Nodes[at].Turns {
			return edgeTurn{at, turn}, turn >= 0
		}
		turn -= t.Nodes[at].Turns
	}
	return edgeTurn{}, false
}
