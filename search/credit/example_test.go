package credit_test

import (
	"fmt"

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
