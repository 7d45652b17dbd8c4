package credit

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// Roots and the branches of each start get what they would get as groups of their own.
func TestApartRolloutsAreGroupsOfTheirOwn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := Estimator{anyMethod(t), anyOptions(t)}
		e.Options.Gamma = 1
		if m, ok := e.Method.(Shrunk); ok && m != (Shrunk{}) {
			e.Method = Shrunk{Kappa: 2} // a prior would count once more for the edge of the prefix
		}
		tree, roots := Tree{Nodes: []Node{{Parent: NoParent}}}, Tree{Nodes: []Node{{Parent: NoParent}}}
		var starts []int
		for range rapid.IntRange(1, 4).Draw(t, "roots") {
			at := len(tree.Nodes)
			tree.Nodes = append(tree.Nodes, Node{Turns: 1}, Node{Parent: at, Turns: 2, Reward: new(plain.reward.Draw(t, "reward"))})
			starts = append(starts, at)
		}
		roots.Nodes = append(roots.Nodes, tree.Nodes[1:]...)
		alone, place := map[int]*Tree{NoParent: &roots}, map[int][2]int{}
		for n := 1; n < len(tree.Nodes); n++ {
			place[n] = [2]int{NoParent, n}
		}
		for range rapid.IntRange(1, 8).Draw(t, "branches") {
			start, reward := rapid.SampledFrom(append(starts, 0)).Draw(t, "start"), plain.reward.Draw(t, "reward")
			if alone[start] == nil {
				alone[start] = &Tree{Nodes: []Node{{Parent: NoParent}}}
			}
			place[len(tree.Nodes)] = [2]int{start, len(alone[start].Nodes)}
			tree.Nodes = append(tree.Nodes, Node{Parent: start, Turns: 2, Reward: &reward, Apart: true})
			alone[start].Nodes = append(alone[start].Nodes, Node{Turns: 2, Reward: &reward})
		}
		got, err := e.Estimate(tree)
		require.NoError(t, err)
		for n := 1; n < len(tree.Nodes); n++ {
			own, err := e.Estimate(*alone[place[n][0]])
			require.NoError(t, err)
			want, wantWeight := own.Turns(place[n][1])
			have, weight := got.Turns(n)
			require.Len(t, have, len(want), "node %d", n)
			require.InDeltaSlice(t, want, have, 1e-6, "node %d", n)
			require.InDelta(t, wantWeight, weight, 1e-9, "node %d", n)
		}
	})
}

func TestABranchThatSucceedsGivesItsTaskSpread(t *testing.T) {
	o := DefaultOptions()
	o.DropZeroSpread = true
	for _, best := range []float64{0, 1} {
		c, err := Estimator{Chain{BaseDrGRPO}, o}.Estimate(Tree{Nodes: []Node{
			{Parent: NoParent}, {Turns: 1}, {Parent: 1, Turns: 1, Reward: new(0.0)},
			{Parent: 1, Turns: 2, Reward: new(0.0), Apart: true, Shaping: []float64{0, -1}}, {Parent: 1, Turns: 1, Reward: &best, Apart: true},
		}})
		require.NoError(t, err)
		require.Equal(t, best == 0, c.Dropped)
		require.Equal(t, best == 0, c.ZeroSpread)
		require.Equal(t, best/2, *c.Nodes[1].Value)
		if advantages, _ := c.Turns(3); best == 1 {
			require.Equal(t, []float64{-0.5, -0.5}, advantages)
		}
	}
}
