package credit

import (
	"errors"
	"fmt"
)

// Abilities says what a [Method] needs and how it counts. A wrapper that embeds a method has the same abilities, so ask
// for them and never for the type of a method.
type Abilities struct {
	// ByTurn says that it gives advantages to single turns, so each turn becomes an edge of its own.
	ByTurn bool
	// ReadsShaping says that it reads [Node].Shaping, so the caller must score the turns by the rules for folds.
	ReadsShaping bool
	// ReadsMistakes says that it reads [Node].Mistake, so the caller must name the turns of mistakes.
	ReadsMistakes bool
	// Discounts says that it uses [Options].Gamma.
	Discounts bool
	// CountsRollouts says that an edge is known to weigh more, in the loss or in a baseline, if more rollouts follow it.
	CountsRollouts bool
	// Standardizes says that each advantage is the z-score of a rollout's return within its task, as in GRPO.
	Standardizes bool
	// ComparesPairs says that the advantages are those of [Pairs].
	ComparesPairs bool
	// Terms are the methods that it adds up. They are nil unless it is a sum.
	Terms []Term

	// isLinear says that the advantages are linear in the rewards.
	isLinear bool
}

// Abilities says that the method counts rollouts. It is linear unless it divides by their deviation.
func (m Chain) Abilities() Abilities {
	return Abilities{CountsRollouts: true, Standardizes: m.Base == BaseGRPO, isLinear: m.Base != BaseGRPO}
}

// Abilities says that the method counts rollouts.
func (m Broadcast) Abilities() Abilities {
	return Abilities{CountsRollouts: true, Standardizes: m.Base == BaseGRPO}
}

// Abilities says that the method counts rollouts.
func (Redistribute) Abilities() Abilities { return Abilities{CountsRollouts: true} }

// Abilities says that the method counts rollouts.
func (TreeGRPO) Abilities() Abilities { return Abilities{CountsRollouts: true} }

// Abilities says that the method counts rollouts.
func (Subgroup) Abilities() Abilities { return Abilities{CountsRollouts: true} }

// Abilities says that the method counts rollouts.
func (TreeRL) Abilities() Abilities { return Abilities{CountsRollouts: true} }

// Abilities says that the method discounts. It is linear unless it divides by the deviation of the children.
func (m TD) Abilities() Abilities { return Abilities{Discounts: true, isLinear: m.Form != TDStd} }

// Abilities says that the method discounts.
func (GAE) Abilities() Abilities { return Abilities{Discounts: true} }

// Abilities says that the method discounts and counts rollouts.
func (Shrunk) Abilities() Abilities { return Abilities{Discounts: true, CountsRollouts: true} }

// Abilities says that the method compares pairs, and is linear.
func (Pairs) Abilities() Abilities { return Abilities{ComparesPairs: true, isLinear: true} }

// Abilities asks for the shaping rewards of the turns.
func (FoldShape) Abilities() Abilities { return Abilities{ReadsShaping: true, CountsRollouts: true} }

// Abilities asks for the turns of mistakes.
func (Mistake) Abilities() Abilities { return Abilities{ReadsMistakes: true, CountsRollouts: true} }

// Abilities is empty, because nothing is known of a user's method.
func (Func) Abilities() Abilities { return Abilities{} }

// Abilities asks for one edge for each turn.
func (TurnFunc) Abilities() Abilities { return Abilities{ByTurn: true} }

// Abilities has the needs of all terms. The sum is linear if all of them are.
func (m Combine) Abilities() Abilities {
	sum := Abilities{Terms: m.Terms, isLinear: true}
	for _, term := range m.Terms {
		can := Estimator{Method: term.Method}.Abilities()
		sum.ByTurn = sum.ByTurn || can.ByTurn
		sum.ReadsShaping = sum.ReadsShaping || can.ReadsShaping
		sum.ReadsMistakes = sum.ReadsMistakes || can.ReadsMistakes
		sum.Discounts = sum.Discounts || can.Discounts
		sum.CountsRollouts = sum.CountsRollouts || can.CountsRollouts
		sum.isLinear = sum.isLinear && can.isLinear
	}
	return sum
}

// Abilities returns those of the method. They are empty if it is missing, or wraps nil.
func (e Estimator) Abilities() Abilities {
	can, _ := abilitiesOf(e.Method) // Validate reports the error
	return can
}

// abilitiesOf returns the abilities of m, or an error if m is missing or wraps nil.
func abilitiesOf(m Method) (_ Abilities, err error) {
	if m == nil {
		return Abilities{}, errors.New("the Method is missing; for groups, use credit.Chain{Base: credit.BaseRLOO}")
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the Method %T panics in Abilities, as one does that is nil or wraps nil: give it a method to wrap (%v)", m, p)
		}
	}()
	return m.Abilities(), nil
}

// validateMethod is m.Validate for a method that may be missing, or wrap nil.
func validateMethod(m Method) error {
	if _, err := abilitiesOf(m); err != nil {
		return err
	}
	return m.Validate()
}
