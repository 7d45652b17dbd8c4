package credit

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// The formula is computed for each turn of each rollout, however its turns are divided into edges.
func TestMistakePunishesOneTurn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tree := Tree{Nodes: []Node{{Parent: NoParent}}}
		var paths [][]int
		mean := 0.0
		size := rapid.IntRange(1, 4).Draw(t, "size")
		for range size {
			var path []int
			parent, turns := 0, 0
			for _, n := range rapid.SliceOfN(rapid.IntRange(0, 4), 1, 3).Draw(t, "edges") {
				tree.Nodes = append(tree.Nodes, Node{Parent: parent, Turns: n})
				parent = len(tree.Nodes) - 1
				path = append(path, parent)
				turns += n
			}
			leaf := &tree.Nodes[parent]
			leaf.Reward = new(rapid.SampledFrom([]float64{0, 0.25, 1}).Draw(t, "reward"))
			if turn := rapid.IntRange(-1, turns-1).Draw(t, "mistake"); turn >= 0 {
				leaf.Mistake = &turn
			}
			mean += *leaf.Reward / float64(size)
			paths = append(paths, path)
		}
		got, err := Estimator{Mistake{BaseDrGRPO, 2}, DefaultOptions()}.Estimate(tree)
		require.NoError(t, err)
		for _, path := range paths {
			leaf := tree.Nodes[path[len(path)-1]]
			turn := 0
			for _, n := range path {
				advantages, _ := got.Turns(n)
				require.Len(t, advantages, tree.Nodes[n].Turns)
				for _, a := range advantages {
					want := *leaf.Reward - mean
					if leaf.Mistake != nil && *leaf.Mistake == turn {
						want = math.Min(want, 0) - 2
					} else if leaf.Mistake != nil {
						want = math.Max(want, 0)
					}
					require.InDelta(t, want, a, 1e-9, "turn %d", turn)
					turn++
				}
			}
		}
	})
}

func TestAGroupWithAMistakeHasSpread(t *testing.T) {
	e := Estimator{Mistake{BaseGRPO, 1}, DefaultOptions()}
	e.Options.DropZeroSpread = true
	tree := Tree{Nodes: []Node{{Parent: NoParent}, {Turns: 3, Reward: new(0.0)}, {Turns: 3, Reward: new(0.0)}}}
	got, err := e.Estimate(tree)
	require.NoError(t, err)
	require.True(t, got.Dropped && got.ZeroSpread)

	tree.Nodes[1].Mistake = new(1)
	got, err = e.Estimate(tree)
	require.NoError(t, err)
	require.False(t, got.Dropped || got.ZeroSpread)
	advantages, weight := got.Turns(1)
	require.Equal(t, []float64{0, -1, 0}, advantages)
	require.InDelta(t, 1, weight, 1e-9)
}

func TestBadMistakesAreRefused(t *testing.T) {
	for _, turn := range []int{-1, 3} {
		tree := Tree{Nodes: []Node{{Parent: NoParent}, {Turns: 3, Reward: new(0.0), Mistake: &turn}}}
		_, err := Estimator{Mistake{BaseGRPO, 1}, DefaultOptions()}.Estimate(tree)
		require.ErrorContains(t, err, "which the rollout does not have")
	}
	for _, penalty := range []float64{0, math.NaN(), 1e300} {
		require.ErrorContains(t, Mistake{BaseGRPO, penalty}.Validate(), "penalty")
	}
}
