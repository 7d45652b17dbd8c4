package search

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestBranchesThatSampleNothingCountOnce(t *testing.T) {
	tree := NewTree("tree", rollout.Task{ID: "t"})
	paused := rollout.State{}.WithTurn(&rollout.Turn{})
	stuck := paused.Ended(rollout.StopFoldFailed, nil)
	afterNotes := paused.WithTurn(&rollout.Turn{}).Ended(rollout.StopFoldFailed, nil)
	one := tree.add(Node{Parent: Root, State: paused}).ID
	other := tree.add(Node{Parent: Root, State: paused}).ID

	// None of these can stand for the copies.
	tree.add(Node{Parent: one, State: afterNotes})
	tree.add(Node{Parent: one, State: paused})
	tree.add(Node{Parent: one, State: stuck, Failure: &rollout.Failure{}})
	tree.add(Node{Parent: one, State: stuck, Expansion: Expansion{Pick: Pick{From: one, Probe: true}}})
	tree.add(Node{Parent: one, State: stuck, Expansion: Expansion{Pick: Pick{From: one, Apart: true}}})
	tree.add(Node{Parent: other, State: stuck})
	byStrategy := tree.add(Node{Parent: one, State: stuck}).ID

	tree.add(Node{Parent: one, State: stuck})
	second := tree.add(Node{Parent: one, State: stuck}).ID
	third := tree.add(Node{Parent: one, State: stuck}).ID
	// Each rollout from the root has an episode of its own.
	for range 2 {
		tree.add(Node{Parent: Root, State: rollout.State{}.Ended(rollout.StopAnswered, nil)})
	}

	s := Search{tree: tree, strategy: Strategy{Prune: func(*Tree, *View) []NodeID { return []NodeID{byStrategy} }}}
	s.finish()
	var pruned []NodeID
	for n := range tree.Nodes() {
		if n.Pruned {
			pruned = append(pruned, n.ID)
		}
	}
	assert.Equal(t, []NodeID{byStrategy, second, third}, pruned)
}
