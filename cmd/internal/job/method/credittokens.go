package method

import (
	"cmp"
	"math"
	"slices"

	"focus/internal/batch/engine"
	"focus/search"
	"focus/search/credit"
)

// tokenCredit has the advantages that a Python estimator gave to the single tokens of a turn. Package credit knows only
// whole turns, so it gets one token's advantage. Each token's difference from that number is added to the training
// sequences afterwards.
type tokenCredit struct {
	// fromEnd is the number of turns that follow this turn in the rollout.
	fromEnd int
	// differences has each token's advantage minus the turn's, multiplied by the weight of the estimator in `combine`.
	differences []float64
}

// leafTokens has the per-token advantages of one rollout.
type leafTokens struct {
	leaf  search.NodeID
	turns []tokenCredit
}

// splitTokens splits the advantages of a turn's tokens into one advantage for the turn and each token's weighted
// difference from it. The turn gets the advantage that is furthest from 0, because the mean of 1 and -1 would make the
// group look as if it had zero variance.
func splitTokens(numbers []float64, weight float64) (ofTurn float64, differences []float64) {
	ofTurn = slices.MaxFunc(numbers, func(a, b float64) int { return cmp.Compare(math.Abs(a), math.Abs(b)) })
	for _, a := range numbers {
		differences = append(differences, weight*(a-ofTurn))
	}
	return ofTurn, differences
}

// addTo adds a rollout's per-token differences to the advantages of its group. Rollouts of a tree share turns, so each
// difference is scaled by the rollout's share in the advantage of the turn.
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
		// A probe has no share in any turn, and a branch that is compared `apart` has no share in the turns before its
		// start.
		if t.fromEnd < len(shares) {
			g.AddToTokens(backward[t.fromEnd], shares[len(shares)-1-t.fromEnd], t.differences)
		}
	}
}
