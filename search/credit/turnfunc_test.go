package credit

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// byLeaf returns a method with fixed advantages for the rollouts that end at some nodes.
func byLeaf(lists map[int][]*float64) Estimator {
	return Estimator{Options: DefaultOptions(), Method: TurnFunc{Name: "fixed", Advantages: func(leaves []Leaf, _ []Node) (out [][]*float64, _ error) {
		for _, l := range leaves {
			out = append(out, lists[l.Branch[len(l.Branch)-1]])
		}
		return out, nil
	}}}
}

func TestTurnFuncWeighsSharedTurns(t *testing.T) {
	one := new(1.0)
	c, err := byLeaf(map[int][]*float64{
		2: {new(2.0), new(8.0), nil, one},
		3: {new(4.0), nil, nil, one},
		4: {one, one, one, one},
		5: {one, one, one, new(7.0)},
		6: {one, one, one, nil},
	}).Estimate(Tree{Nodes: []Node{
		{Parent: NoParent},
		{Turns: 3},
		{Parent: 1, Turns: 1, Reward: one},
		{Parent: 1, Turns: 1, Reward: one},
		{Parent: 1, Turns: 1, Reward: one, Probe: true},
		{Parent: 1, Turns: 1, Reward: one, Apart: true},
		{Parent: 1, Turns: 1, Reward: one, Apart: true},
	}})
	require.NoError(t, err)
	shared, _ := c.Turns(1)
	require.InDeltaSlice(t, []float64{3, 8, 0}, shared, 1e-12, "probes and branches apart have no say")
	require.InDeltaSlice(t, []float64{2, 1, 0}, c.TurnWeights(1), 1e-12)
	require.True(t, c.Nodes[6].Skipped, "it has masked its only own turn")
	apart, weight := c.Turns(5)
	require.InDeltaSlice(t, []float64{7, 1}, append(apart, weight), 1e-12)
}

func TestTurnFuncTrainsNoBranchWithoutAReward(t *testing.T) {
	one := new(1.0)
	c, err := byLeaf(map[int][]*float64{2: {one, one}}).Estimate(Tree{Nodes: []Node{
		{Parent: NoParent},
		{Turns: 1},
		{Parent: 1, Turns: 1, Reward: one},
		{Parent: 1, Turns: 2},
		{Turns: 1},
	}})
	require.NoError(t, err)
	require.Equal(t, []float64{0, 0}, c.TurnWeights(3))
	require.Nil(t, c.TurnWeights(2))
	require.Nil(t, c.TurnWeights(4), "a row without advantages keeps its mask")
}

func TestTurnFuncDecidesTheSpreadOfEqualRewards(t *testing.T) {
	tree := Tree{Nodes: []Node{{Parent: NoParent}, {Turns: 1, Reward: new(1.0)}}}
	for _, c := range []struct {
		advantage float64
		dropBy    string
		dropped   bool
	}{{1e-9, "", true}, {-0.01, "", false}, {-0.01, "acc", true}} {
		e := byLeaf(map[int][]*float64{1: {&c.advantage}})
		e.Options.DropZeroSpread = true
		e.Options.DropBy = c.dropBy
		got, err := e.Estimate(tree)
		require.NoError(t, err)
		require.Equal(t, []bool{c.dropped, c.dropped, c.dropped}, []bool{got.Dropped, got.ZeroSpread, got.Nodes[1].Advantage == nil}, "%+v", c)
	}
	_, err := byLeaf(map[int][]*float64{1: {nil, nil}}).Estimate(tree)
	require.ErrorContains(t, err, "2 advantages for leaf 0, which has 1 turns")
}

func TestAMaskedRolloutGivesItsWeightToItsSibling(t *testing.T) {
	one := new(1.0)
	c, err := byLeaf(map[int][]*float64{2: {one, one}, 4: {one}}).Estimate(Tree{Nodes: []Node{
		{Parent: NoParent},
		{Turns: 1},
		{Parent: 1, Turns: 1, Reward: one},
		{Parent: 1, Turns: 1, Reward: one},
		{Turns: 1, Reward: one},
	}})
	require.NoError(t, err)
	// Without node 3, this is a group of two.
	for _, node := range []int{1, 2, 4} {
		require.InDeltaSlice(t, []float64{1}, c.TurnWeights(node), 1e-12, "node %d", node)
	}
}

func TestTurnFuncNeedsOneListForEachRollout(t *testing.T) {
	for _, lists := range []int{0, 2} {
		advantages := func([]Leaf, []Node) ([][]*float64, error) { return make([][]*float64, lists), nil }
		e := Estimator{Options: DefaultOptions(), Method: TurnFunc{Name: "own", Advantages: advantages}}
		_, err := e.Estimate(Tree{Nodes: []Node{{Parent: NoParent}, {Turns: 1, Reward: new(1.0)}}})
		require.ErrorContains(t, err, "lists of advantages for 1 leaves")
		_, err = e.Estimate(Tree{Nodes: []Node{{Parent: NoParent}, {Turns: 1}}})
		require.NoError(t, err, "it is not called for a group without rewards")
	}
}
