package job

import (
	"context"
	"maps"
	"slices"

	"focus/cmd/internal/job/method"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
)

// rootWeight returns the weight that the root of each tree of a source has in the loss. stored has the weights that a
// run has fixed already, by source, and these come first.
func (a *Algorithm) rootWeight(ctx context.Context, from *Source, stored map[string]rundir.RootWeight) engine.RootWeight {
	if fixed, ok := stored[from.Plan.Source]; ok {
		return engine.RootWeight(fixed)
	}
	return a.trial(from).RootWeight(ctx)
}

// trial returns what tries the search on a source.
func (a *Algorithm) trial(from *Source) wiring.Trial {
	return wiring.Trial{
		Strategy: a.Strategy, IsOneFunction: method.OwnSearchOf(a.Strategy) != nil, Source: &from.Source, First: from.first,
		HasValues: a.Values.exists(), ForksOnlyAtRoot: a.forksOnlyAtRoot(from), ComparesHints: method.ComparesHints(a.Estimate.Method),
	}
}

// forksOnlyAtRoot reports whether the rollouts of a source that are compared with each other never share a turn.
func (a *Algorithm) forksOnlyAtRoot(from *Source) bool {
	return wiring.ForksOnlyAtRoot(a.Strategy, from.agent.Context, from.hasOneReply())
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
	return s.Plan.singleReply() || wiring.HasOneReply(s.Env.Abilities(), s.Player)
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
