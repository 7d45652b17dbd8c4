package engine

import (
	"focus/dataset"
	"focus/search"
)

// CreditCall is what an advantage estimator gets of a group. The estimator changes it only after it has succeeded.
type CreditCall struct {
	Access
	Tree *search.Tree
	// State is what the search and the estimator keep for the task between its groups, or empty. The first training
	// sequence of the group stores it.
	State string

	// additions has [Written].Additions, which are stored and discarded together with State.
	additions []dataset.SharedAddition
	tokens    map[TurnPlace][]float64
}

// TurnPlace names a turn by its position on the edge into a node.
type TurnPlace struct {
	Node search.NodeID
	Turn int
}

// AddToTokens adds to the advantage of each sampled token of a turn. Token i gets share times numbers[i].
func (c *CreditCall) AddToTokens(at TurnPlace, share float64, numbers []float64) {
	if c.tokens == nil {
		c.tokens = map[TurnPlace][]float64{}
	}
	if c.tokens[at] == nil {
		c.tokens[at] = make([]float64, len(numbers))
	}
	for i, x := range numbers {
		c.tokens[at][i] += share * x
	}
}

// fill writes what the group leaves for later ones, and the advantages that the estimator gave to single tokens, into
// the training sequences of the group.
func (c *CreditCall) fill(rows []*dataset.Sample) {
	if len(rows) > 0 {
		rows[0].Info.CreditState = c.State
		rows[0].Info.SharedAdditions = c.additions
	}
	for _, s := range rows {
		if s.Advantages == nil || c.tokens == nil {
			continue
		}
		for _, t := range s.Info.Turns {
			for i, x := range c.tokens[TurnPlace{search.NodeID(t.Node), t.Turn}] {
				s.Advantages[t.At+i] += float32(x)
			}
		}
	}
}
