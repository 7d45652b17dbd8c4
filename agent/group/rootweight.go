package group

import (
	"slices"

	contexts "focus/context"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// RootWeight returns the weight of a tree's root, [credit.Tree].Planned, from the planned size of a strategy. It
// returns 0 if the strategy does not tell its size. Any constant gives an unbiased gradient. With the planned size, the
// mean weight of a rollout is 1, as in a group.
func RootWeight(s search.Strategy) int {
	switch {
	case !s.Inner(), s.Rewinds(), trainsOnlyRoots(s):
		return credit.FirstRollouts
	case s.PlannedRollouts > 0 && s.Budget.Leaves > 0:
		return min(s.PlannedRollouts, s.Budget.Leaves)
	case s.PlannedRollouts > 0:
		return s.PlannedRollouts
	case s.Rollouts > 0 && s.Prune == nil:
		return s.Rollouts
	}
	return 0
}

// trainsOnlyRoots reports whether all trained rollouts of a strategy start at the root, so that each branch is a probe.
func trainsOnlyRoots(s search.Strategy) bool {
	return !slices.ContainsFunc(s.Passes, func(p search.Pass) bool {
		return p.Allocator.Traits().Inner && p.Allocator.Name() != search.Probes{}.Name()
	})
}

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
	if _, isWhole := p.agent.Manager().(contexts.AppendOnly); !isWhole {
		return false
	}
	turns, _ := p.agent.Bounds(rollout.State{}, 0)
	return turns == 1 || p.agent.Env().Abilities().OneMove
}
