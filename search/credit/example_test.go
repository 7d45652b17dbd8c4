package credit_test

import (
	"cmp"
	"fmt"
	"slices"

	"focus/search/credit"
)

// The root has two children. The first was branched after its first turn.
func ExampleEstimator_Estimate() {
	one, zero := 1.0, 0.0
	e := credit.Estimator{Method: credit.TD{Form: credit.TDLOO}, Options: credit.DefaultOptions()}
	c, err := e.Estimate(credit.Tree{Task: "p", Planned: 3, Nodes: []credit.Node{
		{Parent: credit.NoParent},
		{Parent: 0, Turns: 1},
		{Parent: 1, Turns: 2, Reward: &one},
		{Parent: 1, Turns: 1, Reward: &zero},
		{Parent: 0, Turns: 3, Reward: &zero},
	}})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("V(ε):", *c.Nodes[0].Value)
	for node := 1; node <= 4; node++ {
		fmt.Println(c.Turns(node))
	}
	// Output:
	// V(ε): 0.25
	// [0.5] 1.5
	// [1 1] 0.75
	// [-1] 0.75
	// [-0.5 -0.5 -0.5] 1.5
}

// Only the best rollouts of a task are pushed up.
func ExampleFunc() {
	best := credit.Func{Name: "best", Advantages: func(leaves []credit.Leaf, _ []credit.Node) (rows [][]float64) {
		top := slices.MaxFunc(leaves, func(a, b credit.Leaf) int { return cmp.Compare(a.Outcome, b.Outcome) })
		for _, l := range leaves {
			advantage := 0.0
			if l.Outcome == top.Outcome {
				advantage = 1
			}
			rows = append(rows, l.Same(advantage))
		}
		return rows
	}}
	e := credit.Estimator{Method: best, Options: credit.DefaultOptions()}
	c, err := e.Estimate(credit.Tree{Nodes: []credit.Node{
		{Parent: credit.NoParent}, {Turns: 2, Reward: new(0.7)}, {Turns: 1, Reward: new(0.2)},
	}})
	if err != nil {
		panic(err)
	}
	fmt.Println(c.Turns(1))
	fmt.Println(c.Turns(2))
	// Output:
	// [1 1] 1
	// [0] 1
}

// Only the last turn of each rollout is trained, with the reward as its advantage.
func ExampleTurnFunc() {
	last := credit.TurnFunc{Name: "last", Advantages: func(leaves []credit.Leaf, nodes []credit.Node) (rows [][]*float64, _ error) {
		for _, l := range leaves {
			turns := 0
			for _, n := range l.Branch {
				turns += nodes[n].Turns
			}
			rows = append(rows, append(make([]*float64, turns-1), &l.Outcome))
		}
		return rows, nil
	}}
	e := credit.Estimator{Method: last, Options: credit.DefaultOptions()}
	c, err := e.Estimate(credit.Tree{Nodes: []credit.Node{{Parent: credit.NoParent}, {Turns: 3, Reward: new(0.5)}, {Turns: 1, Reward: new(0.0)}}})
	if err != nil {
		panic(err)
	}
	advantages, _ := c.Turns(1)
	fmt.Println(advantages, c.TurnWeights(1))
	// Output: [0 0 0.5] [0 0 1]
}
