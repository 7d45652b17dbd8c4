package job

import (
	"context"
	"maps"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/method"
	"focus/cmd/internal/run/rundir"
	"focus/search"
	"focus/search/credit"
)

// rootWeight returns the [credit.Tree].Planned of all trees of a source. Any constant gives an unbiased gradient.
// The planned size is the one with which the mean weight of a rollout is 1, as in a group.
func (l *Live) rootWeight(ctx context.Context, from *Source) int {
	s := l.Strategy
	fixed, isFixed := l.Plan.rootWeights[from.Plan.Source]
	switch {
	case isFixed:
		return fixed
	case method.SearchOf(s) != nil && s.PlannedRollouts > 0:
		return s.PlannedRollouts
	case l.forksOnlyAtRoot(from):
		return credit.FirstRollouts
	case s.PlannedRollouts > 0 && s.Budget.Leaves > 0:
		return min(s.PlannedRollouts, s.Budget.Leaves)
	case s.PlannedRollouts > 0:
		return s.PlannedRollouts
	case s.Rollouts > 0 && s.Prune == nil:
		return s.Rollouts
	}
	return l.madeUpSize(ctx, from)
}

// forksOnlyAtRoot reports whether the rollouts of a source that are compared with each other never share a turn.
func (l *Live) forksOnlyAtRoot(from *Source) bool {
	managers := from.Plan.Config.Context
	hasOneTurn := from.Plan.singleReply() && len(managers) == 1 && managers[0].Kind == wholeContext
	return hasOneTurn || !l.Strategy.Inner() || l.Strategy.Rewinds()
}

// madeUpSize returns the number of trained rollouts of a made-up tree in which none ends early.
func (l *Live) madeUpSize(ctx context.Context, from *Source) int {
	tree := search.NewTree("", from.first)
	// The code of a search may need real texts. Then the tree so far counts, and a warning tells if its size is wrong.
	if s, err := search.New(tree, l.Strategy, search.Config{Bound: from.Bound}); err == nil {
		method.GrowInFull(ctx, from.Player, s, l.madeUpStart(from))
	}
	comparesHints := method.ComparesHints(l.Estimate.Method)
	rollouts := 0
	first := map[search.NodeID]bool{}
	isApart := map[search.NodeID]bool{}
	for n := range tree.Nodes() {
		isApart[n.ID] = isApart[n.Parent] || n.BeginsApart() || engine.HintInto(n) != nil && !comparesHints
		if n.State.Done() && !isApart[n.ID] && !n.Probe() && !n.Pruned {
			rollouts++
			first[tree.Branch(n.ID)[1]] = true
		}
	}
	// Such a search is a group, perhaps with probes. If one of its 8 rollouts has no reward, the others keep the weight 1.
	if rollouts == len(first) {
		return credit.FirstRollouts
	}
	return rollouts
}

// rootWeights returns the weights that are fixed so far. A source that gets its rows from a trainer has none before them.
func (l *Live) rootWeights() map[string]int {
	all := map[string]int{}
	for _, s := range l.Sources {
		if s.RootWeight != 0 {
			all[s.Plan.Source] = s.RootWeight
		}
	}
	maps.Copy(all, l.Plan.rootWeights)
	return all
}

// keepRootWeights takes the weights of a run that has begun. A search that asks a service could grow another made-up tree now.
func (p *Plan) keepRootWeights(run rundir.File) {
	p.rootWeights = run.RootWeights
	if run.RootWeights != nil {
		return
	}
	p.rootWeights = map[string]int{}
	for _, s := range p.Sources() {
		p.rootWeights[s.Source] = 0 // the run has counted the rollouts of each tree, and goes on like that
	}
}
