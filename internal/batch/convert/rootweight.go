package convert

import (
	"slices"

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
