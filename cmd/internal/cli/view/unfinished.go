package view

import (
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/text/figures"
	"focus/rollout"
)

// WasKilled reports whether the job has ended without closing its run.
func (s *snapshot) WasKilled() bool { return !s.Running && s.Manifest.State == dataset.StateOpen }

// WasStopped reports whether the job has closed its run before all its tasks were played. A trainer decides by
// itself when its run ends, so that run lacks nothing.
func (s *snapshot) WasStopped() bool {
	return !s.Running && !s.Driven && s.Manifest.State == dataset.StateStoppedEarly
}

// WasLeftOpen reports whether the trainer has ended without closing its job, which has then closed the run by itself.
func (s *snapshot) WasLeftOpen() bool {
	if len(s.contents) == 0 || s.Running || s.WasKilled() {
		return false
	}
	return s.contents[len(s.contents)-1].unclosed
}

// LiveMeanReward returns the mean reward as the job's line of progress prints it. It is empty before the first reward.
func (p *runPage) LiveMeanReward() string {
	last := p.Run.Last
	if last.Scored == 0 {
		return ""
	}
	return figures.Mean(last.Reward / float64(last.Scored))
}

// UnwrittenGroups counts the groups that the trainer got in the steps that the query names, and that no shard has.
// A step is on the curves at once, but its rollouts can be read only when their shard is closed.
func (p *runPage) UnwrittenGroups() int {
	q, _ := dataset.ParseTrainingQuery(p.Find, nil) // a wrong query has no terms, and the page shows its error
	terms := slices.DeleteFunc(q.Terms, func(term string) bool { return !strings.HasPrefix(term, "step:") })
	if len(terms) == 0 || !p.Run.Ready() || len(p.Run.Damaged) > 0 {
		return 0
	}
	steps, _ := dataset.ParseTrainingQuery(strings.Join(terms, " "), p.Run.Training.Uses) // they are parts of a valid query
	missing := map[rollout.TreeID]bool{}
	// A term about steps looks only at the id of a rollout's tree.
	part, entry := &dataset.Part{Trees: make([]dataset.TreeEntry, 1)}, &dataset.Entry{}
	for tree, use := range p.Run.Training.Uses {
		part.Trees[0].ID = tree
		if use.Dropped == "" && !use.RolledBack && steps.Match(part, entry) {
			missing[tree] = true
		}
	}
	for _, written := range p.Run.Parts {
		for i := range written.head.Trees {
			delete(missing, written.head.Trees[i].ID)
		}
	}
	return len(missing)
}
