package job

import (
	"fmt"

	"focus/cmd/internal/job/rundir"
	contexts "focus/context"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search"
)

// warnOfUnbranched warns of each source in which no tree has had a place to branch, once enough trees have ended.
func (a *advisor) warnOfUnbranched(p rundir.Progress, enough int) {
	if a.algorithm.Strategy.Rewinds() {
		return // rewind branches at the start of a reply, so the root is always such a place
	}
	for _, s := range a.sources {
		t, ofSource := &p.Tally, ""
		if name := s.Plan.Source; name != "" {
			t = p.Sources[name]
			ofSource = " of " + name
		}
		if t == nil || t.Trees.Branchable > 0 || t.Trees.Unbranchable < enough {
			continue
		}
		a.plan.Warnings.WarnAbout(notice.TreeUnbranched, s.Plan.Source, fmt.Sprintf(
			"no tree%s had a place to branch, so search %q has generated only independent rollouts. %s; see `focus help trees`",
			ofSource, a.algorithm.Strategy.Name, a.branchAdvice(s)))
	}
}

// branchAdvice says what to change in the job so that the rollouts of a source get places to branch.
func (a *advisor) branchAdvice(s *Source) string {
	_, everywhere := s.agent.BranchPoints.(rollout.EveryDecision)
	_, sparse := s.agent.BranchPoints.(rollout.SparseCheckpoints)
	_, segments := contexts.SegmentationOf(s.agent.Context)
	levels, _ := a.algorithm.Strategy.Passes[0].Allocator.(search.Levels)
	switch {
	case s.Plan.hasProgram():
		return "A program branches only between the requests of its main agent, where search.branch_points allows it, and cannot use `segments`"
	case levels.Segment > 1 && everywhere && !a.algorithm.forksOnlyAtRoot(s):
		return "Lower search.steps of pairs, or search.segment of spo-tree, to about half of the replies or segments of a rollout"
	case sparse, !everywhere && !segments:
		return "Set search.branch_points to every_decision, and add `segments` to `context` to branch inside a reply"
	case segments:
		return "Lower `tokens` of the context manager `segments`"
	}
	return "To branch inside a reply, add `segments` to `context`, as in `context: {kind: segments, tokens: 128}`"
}
