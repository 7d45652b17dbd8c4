package group

import (
	contexts "focus/context"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// rootWeight returns the weight of a tree's root as a job would choose it. Unlike [RootWeight], it also considers a
// [search.Func], and rollouts that have only one turn.
func (p *Player) rootWeight() int {
	switch {
	case isFunc(p.strategy) && p.strategy.PlannedRollouts > 0:
		return p.strategy.PlannedRollouts
	case p.hasOneTurn():
		return credit.FirstRollouts
	}
	return RootWeight(p.strategy)
}

func isFunc(s search.Strategy) bool {
	return s.Passes[0].Allocator.Name() == search.Func{}.Name()
}

// hasOneTurn reports whether each rollout is known to end with its first turn, so that rollouts cannot share a turn.
func (p *Player) hasOneTurn() bool {
	// Segments and folds give even a single reply places to branch.
	if _, isWhole := p.agent.Manager().Abilities().Options.(contexts.AppendOnly); !isWhole {
		return false
	}
	turns, _ := p.agent.Bounds(rollout.State{}, 0)
	return turns == 1 || p.agent.Env().Abilities().OneMove
}
