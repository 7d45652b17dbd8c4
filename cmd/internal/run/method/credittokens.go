package method

import (
	"cmp"
	"math"
	"slices"

	"focus/cmd/internal/run/engine"
	"focus/search"
	"focus/search/credit"
)

// tokenCredit has the numbers that a rollout gives to the tokens of a turn. The estimator knows only turns, so it gets
// one of them, and what the others differ from it is added to the rows.
type tokenCredit struct {
	// fromEnd counts the later turns of the rollout.
	fromEnd int
	// differences have the weight of their term.
	differences []float64
}

// leafTokens has those of one rollout.
type leafTokens struct {
	leaf  search.NodeID
	turns []tokenCredit
}

// splitTokens returns the number that stands for a turn, and the weighted differences from it. It takes the one that is
// furthest from 0: the mean of 1 and -1 would make the group look as if it taught nothing.
func splitTokens(numbers []float64, weight float64) (ofTurn float64, differences []float64) {
	ofTurn = slices.MaxFunc(numbers, func(a, b float64) int { return cmp.Compare(math.Abs(a), math.Abs(b)) })
	for _, a := range numbers {
		differences = append(differences, weight*(a-ofTurn))
	}
	return ofTurn, differences
}

// addTo adds the differences to a group, each with the share that the rollout has in the advantage of its turn.
func (l leafTokens) addTo(g *engine.CreditCall, worth *credit.Credit) {
	shares := worth.Shares[int(l.leaf)]
	var backward []engine.TurnPlace
	for n := range g.Tree.Path(l.leaf) {
		turns, _ := g.Tree.Edge(n.ID) // each edge was checked when it was added
		for i := range slices.Backward(turns) {
			backward = append(backward, engine.TurnPlace{Node: n.ID, Turn: i})
		}
	}
	for _, t := range l.turns {
		// A probe has no shares, and a branch that is compared apart has none before its start.
		if t.fromEnd < len(shares) {
			g.AddToTokens(backward[t.fromEnd], shares[len(shares)-1-t.fromEnd], t.differences)
		}
	}
}
