package credit

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// With κ = 2 and the prior 0, the root of two rollouts has a quarter of the sum of their returns.
func TestThePriorOfShrunk(t *testing.T) {
	for _, c := range []struct {
		name                 string
		rewards, steps, want [2]float64
	}{
		{"it lowers the baseline", [2]float64{1, 0}, [2]float64{}, [2]float64{0.75, -0.25}},
		{"equal rewards teach nothing", [2]float64{1, 1}, [2]float64{}, [2]float64{}},
		{"only the steps differ", [2]float64{1, 1}, [2]float64{1, -1}, [2]float64{1.5, -0.5}},
	} {
		e := Estimator{Method: Shrunk{Kappa: 2, Prior: new(0.0)}, Options: DefaultOptions()}
		got, err := e.Estimate(Tree{Nodes: []Node{
			{Parent: NoParent},
			{Turns: 1, Reward: &c.rewards[0], EdgeReward: c.steps[0]},
			{Turns: 1, Reward: &c.rewards[1], EdgeReward: c.steps[1]},
		}})
		require.NoError(t, err)
		require.Equal(t, c.want, [2]float64{*got.Nodes[1].Advantage, *got.Nodes[2].Advantage}, c.name)
	}
}

func TestADroppedSingletonHasNoAdvantage(t *testing.T) {
	o := DefaultOptions()
	o.Singleton = SingletonDrop
	alone := Tree{Nodes: []Node{{Parent: NoParent}, {Turns: 1, Reward: new(0.0), Mistake: new(0)}}}
	for _, m := range []Method{TreeRL{}, TreeGRPO{Form: TreeGRPOSum}, Mistake{Base: BaseGRPO, Penalty: 1}} {
		got, err := Estimator{Method: m, Options: o}.Estimate(alone)
		require.NoError(t, err)
		require.Nil(t, got.Nodes[1].Advantage, m.ID())
	}
}

func TestBranchesApartDoNotChangeTheValueOfTheTask(t *testing.T) {
	got, err := Estimator{Method: Chain{Base: BaseDrGRPO}, Options: DefaultOptions()}.Estimate(Tree{Nodes: []Node{
		{Parent: NoParent},
		{Turns: 1, Reward: new(1.0)},
		{Turns: 1, Reward: new(4.0), Apart: true},
		{Turns: 1, Reward: new(8.0), Apart: true},
	}})
	require.NoError(t, err)
	for node, want := range []float64{1, 1, 4, 8} {
		require.Equal(t, &want, got.Nodes[node].Value, "node %d", node)
	}
}

// In floating point, the sum of three times 0.1 is more than 0.3.
func TestRoundingGivesEqualRewardsNoAdvantage(t *testing.T) {
	leaf := Node{Turns: 1, Reward: new(0.1)}
	for _, m := range []Method{Chain{Base: BaseGRPO}, Chain{Base: BaseDrGRPO}} {
		e := Estimator{Method: m, Options: DefaultOptions()}
		got, err := e.Estimate(Tree{Nodes: []Node{{Parent: NoParent}, leaf, leaf, leaf}})
		require.NoError(t, err)
		require.Equal(t, new(0.0), got.Nodes[1].Advantage, m.ID())
		require.Equal(t, new(0.1), got.Nodes[0].Value, m.ID())
	}
}
