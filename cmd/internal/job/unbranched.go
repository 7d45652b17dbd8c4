package job

import (
	"fmt"

	contexts "focus/context"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search"
)

// unbranchedWarnings returns a warning for each source. It has a text if no tree has had a place to branch, and enough
// trees have ended.
func (a *advisor) unbranchedWarnings(p rundir.Progress, enough int) (all []notice.Warning) {
	if a.algorithm.Strategy.Rewinds() {
		return nil // rewind branches at the start of a reply, so the root is always such a place
	}
	for s, t := range a.sources.withCounts(&p.Tally) {
		w := notice.Warning{Code: notice.TreeUnbranched, Subject: s.Plan.Source}
		if t.Trees.Branchable == 0 && t.Trees.Unbranchable >= enough {
			w.Text = fmt.Sprintf("no tree%s had a place to branch, so search %q has generated only independent rollouts. %s; see `focus help trees`",
				s.ofSource(), a.algorithm.Strategy.Name, a.plan.worded(a.branchAdvice(s)))
		}
		all = append(all, w)
	}
	return all
}

// branchAdvice says what to change in the job so that the rollouts of a source get places to branch.
func (a *advisor) branchAdvice(s *Source) string {
	_, everywhere := s.agent.BranchPoints.(rollout.EveryDecision)
	_, sparse := s.agent.BranchPoints.(rollout.SparseCheckpoints)
	_, segments := contexts.SegmentationOf(s.agent.Context)
	levels, _ := a.algorithm.Strategy.Passes[0].Allocator.(search.Levels)
	switch {
	case s.Plan.hasProgram():
		return "A program branches only before a request that is its only open one, where search.branch_points allows it, and cannot use `segments`. With `pairs`, it must send more requests than search.steps"
	case levels.Segment > 1 && everywhere && !a.algorithm.forksOnlyAtRoot(s):
		key := "search.segment"
		if a.plan.registry.Strategies.Key(a.plan.Config.Search, "steps") != nil {
			key = "search.steps"
		}
		return "Lower " + key + " to about half of the replies or segments of a rollout"
	case sparse, !everywhere && !segments:
		return "Set `search.branch_points: every_decision`, and add `segments` to `context` to branch inside a reply"
	case segments:
		return "Lower `tokens` of the context manager `segments`"
	}
	return "To branch inside a reply, add `segments` to `context`, as in `context: {kind: segments, tokens: 128}`"
}
