package job

import (
	"context"
	"maps"
	"slices"

	"focus/agent/batch"
	"focus/cmd/internal/job/method"
	"focus/cmd/internal/job/rundir"
	"focus/internal/batch/convert"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// rootWeight returns the weight that the root of each tree of a source has in the loss. Any constant gives an unbiased
// gradient. The constant is the planned number of rollouts, with which a rollout has the mean weight 1, as in a group.
// stored has the weights that a run has fixed already, by source, and these come first.
func (a *Algorithm) rootWeight(ctx context.Context, from *Source, stored map[string]rundir.RootWeight) batch.RootWeight {
	if fixed, ok := stored[from.Plan.Source]; ok {
		return batch.RootWeight(fixed)
	}
	if planned := a.knownSize(from); planned != 0 {
		return batch.RootWeight{Planned: planned}
	}
	tree := search.NewTree("", from.first)
	// A user's search may need real texts, and stop early on a made-up tree. The tree counts as far as it has grown,
	// and a warning during the run tells if that size is wrong.
	if s, err := search.New(tree, a.Strategy, search.Config{Bound: from.Bound, SparesAll: true}); err == nil {
		method.GrowInFull(ctx, from.Player, s, a.madeUpStart(from))
	}
	return batch.RootWeightOf(tree, method.ComparesHints(a.Estimate.Method))
}

// knownSize returns the planned number of rollouts of a tree ([credit.Tree].Planned), if the search strategy tells it.
// The result is 0 if a made-up tree must be grown to find it.
func (a *Algorithm) knownSize(from *Source) int {
	switch s := a.Strategy; {
	case method.OwnSearchOf(s) != nil && s.PlannedRollouts > 0:
		return s.PlannedRollouts
	case a.forksOnlyAtRoot(from):
		return credit.FirstRollouts
	}
	return convert.RootWeight(a.Strategy)
}

// forksOnlyAtRoot reports whether the rollouts of a source that are compared with each other never share a turn.
func (a *Algorithm) forksOnlyAtRoot(from *Source) bool {
	if !a.Strategy.Inner() || a.Strategy.Rewinds() {
		return true
	}
	// Segments and folds give even a single reply places to branch.
	if managers := from.Plan.Config.Context; len(managers) > 1 || managers[0].Kind != wholeContext {
		return false
	}
	return from.hasOneReply()
}

// allForkOnlyAtRoot reports whether, in every source, the rollouts that are compared with each other never share a
// turn.
func (a *Algorithm) allForkOnlyAtRoot(sources Sources) bool {
	return !slices.ContainsFunc(sources, func(s *Source) bool { return !a.forksOnlyAtRoot(s) })
}

// hasOneReply reports whether each rollout of the source is known to end with its first reply.
func (s *Source) hasOneReply() bool {
	if s.Plan.hasProgram() {
		return false
	}
	if s.Plan.singleReply() || s.Env.Abilities().OneMove {
		return true
	}
	if s.Player == nil {
		return false // a trainer has not passed its first rows yet
	}
	turns, _ := s.Player.Bounds(rollout.State{}, 0)
	return turns == 1
}

// trainsOnlyRoots reports whether a search strategy trains only rollouts that begin at the root. The branches of such a
// strategy, if it has any, are probes.
func trainsOnlyRoots(s search.Strategy) bool {
	return convert.RootWeight(s) == credit.FirstRollouts && !s.Rewinds()
}

// rootWeights returns the weight of the trees of each source, as far as it is fixed. The weights in stored come first.
// A source that gets its rows from a trainer has no weight until the first rows have come.
func (ss Sources) rootWeights(stored map[string]rundir.RootWeight) map[string]rundir.RootWeight {
	all := map[string]rundir.RootWeight{}
	for _, s := range ss {
		if s.RootWeight.Planned != 0 {
			all[s.Plan.Source] = rundir.RootWeight(s.RootWeight)
		}
	}
	maps.Copy(all, stored)
	return all
}
