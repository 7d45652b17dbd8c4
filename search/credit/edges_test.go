package credit

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// byHand returns a method that gives each rollout its list of advantages, in the order of the leaves.
func byHand(lists ...[]*float64) TurnFunc {
	return TurnFunc{Name: "by hand", Advantages: func([]Leaf, []Node) ([][]*float64, error) { return lists, nil }}
}

func estimated(t *testing.T, m Method, o Options, nodes ...Node) *Credit {
	t.Helper()
	c, err := Estimator{m, o}.Estimate(Tree{Nodes: append([]Node{{Parent: NoParent}}, nodes...)})
	require.NoError(t, err)
	return c
}

func TestEachRolloutHasItsShareOfASharedTurn(t *testing.T) {
	one := new(1.0)
	c := estimated(t, byHand([]*float64{one, one}, []*float64{one, one}, []*float64{nil, one}), DefaultOptions(),
		Node{Turns: 1}, Node{Parent: 1, Turns: 1, Reward: one}, Node{Parent: 1, Turns: 1, Reward: one}, Node{Parent: 1, Turns: 1, Reward: one})
	assert.Equal(t, map[int][]float64{2: {0.5, 1}, 3: {0.5, 1}, 4: {0, 1}}, c.Shares, "the third has masked the shared turn")
}

func TestAnEdgeWithoutTurnsTakesNoAdvantageOfAList(t *testing.T) {
	c := estimated(t, byHand([]*float64{new(2.0)}), DefaultOptions(), Node{}, Node{Parent: 1, Turns: 1, Reward: new(1.0)})
	assert.Equal(t, 0.0, *c.Nodes[1].Advantage)
	assert.Equal(t, 2.0, *c.Nodes[2].Advantage)
}

func TestACombinationMasksWhatOneOfItsTermsMasks(t *testing.T) {
	own := byHand([]*float64{nil, new(1.0)})
	c := estimated(t, Combine{[]Term{{1, own}}}, DefaultOptions(), Node{Turns: 2, Reward: new(1.0)})
	assert.Equal(t, []float64{0, 1}, c.TurnWeights(1))
}

func TestEqualRewardsHaveSpreadIfTheirTurnsTeach(t *testing.T) {
	for advantage, want := range map[float64]bool{0: true, 1: false} {
		own := byHand([]*float64{&advantage}, []*float64{new(0.0)})
		c := estimated(t, own, DefaultOptions(), Node{Turns: 1, Reward: new(1.0)}, Node{Turns: 1, Reward: new(1.0)})
		assert.Equal(t, want, c.ZeroSpread, advantage)
	}
}

// The root has two rollouts, and two branches that are compared apart.
func TestWhereTheSpreadMustLie(t *testing.T) {
	for name, c := range map[string]struct {
		rewards    [4]float64
		hint       string
		zeroSpread bool
	}{
		"between rollouts and branches": {[4]float64{0, 0, 1, 1}, "", false},
		"a hint explains that":          {[4]float64{0, 0, 1, 1}, "a", true},
		"among rollouts without a hint": {[4]float64{0, 1, 1, 1}, "a", false},
	} {
		got := estimated(t, Chain{BaseDrGRPO}, DefaultOptions(),
			Node{Turns: 1, Reward: &c.rewards[0]}, Node{Turns: 1, Reward: &c.rewards[1]},
			Node{Turns: 1, Reward: &c.rewards[2], Apart: true, Hint: c.hint}, Node{Turns: 1, Reward: &c.rewards[3], Apart: true, Hint: c.hint})
		assert.Equal(t, c.zeroSpread, got.ZeroSpread, name)
	}
}

// Shaping cuts each edge in two. If the first part lost its hint, 0 would be compared with 1.
func TestAnEdgeThatIsCutKeepsItsHint(t *testing.T) {
	hinted := func(hint string, reward float64) Node {
		return Node{Turns: 2, Shaping: []float64{0, -1}, Reward: &reward, Apart: true, Hint: hint}
	}
	advantages, _ := estimated(t, Chain{BaseDrGRPO}, DefaultOptions(), hinted("a", 0), hinted("b", 1)).Turns(1)
	assert.Equal(t, []float64{0, 0}, advantages)
}

func TestARoundingErrorIsRelativeToTheRewards(t *testing.T) {
	for name, c := range map[string]struct {
		low, high float64
		equal     bool
	}{
		"large rewards": {1e6, 1e6 + 1e-9, true},
		"small rewards": {1e-9, 2e-9, false},
	} {
		got := estimated(t, Chain{BaseGRPO}, DefaultOptions(), Node{Turns: 1, Reward: &c.low}, Node{Turns: 1, Reward: &c.high})
		assert.Equal(t, c.equal, *got.Nodes[2].Advantage == 0, name)
	}
}

func TestATreeWithoutAScoreHasNoValue(t *testing.T) {
	assert.Nil(t, estimated(t, Chain{BaseGRPO}, DefaultOptions(), Node{Turns: 1}).Nodes[0].Value)
}

func TestParametersAtTheirLimits(t *testing.T) {
	assert.Error(t, FoldShape{Base: BaseGRPO, Lo: 1, Hi: 1}.Validate())
	assert.NoError(t, SoftOverlong{Max: 1, Buffer: 1}.Validate())
	assert.Equal(t, "tree.shrunk(1,0.5)", Shrunk{Kappa: 1, Prior: new(0.5)}.ID())
}
