package cli

import (
	"slices"

	"focus/cmd/internal/evaluate"
	"focus/dataset"
	"focus/rollout"
	"focus/search"
)

// unansweredTrees returns the trees whose search has ended before any rollout has finished or failed.
func unansweredTrees(run *dataset.Run) (map[rollout.TreeID]bool, error) {
	parts, err := run.Indexes()
	unanswered := map[rollout.TreeID]bool{}
	for _, p := range parts {
		hasRollout := make([]bool, len(p.Trees))
		for _, e := range p.Rollouts {
			hasRollout[e.Tree] = hasRollout[e.Tree] || !e.Probe
		}
		for i, t := range p.Trees {
			unanswered[t.ID] = !hasRollout[i]
		}
	}
	return unanswered, err
}

// pickAnswers sets the majority vote and the chosen answer of the tasks, in each source that has answers or estimates.
func (e *evaluation) pickAnswers(tasks []evaluate.Task, candidates map[rollout.TaskID][]evaluate.Candidate, unanswered map[rollout.TreeID]bool) {
	votes, estimates := map[string]bool{}, map[string]bool{}
	for _, t := range e.all {
		for _, c := range candidates[t.key] {
			votes[t.Source] = votes[t.Source] || c.Answer != ""
			estimates[t.Source] = estimates[t.Source] || c.Estimate != nil
		}
	}
	for i, t := range e.all {
		// A failure of the infrastructure is not counted, but a search that finds no answer has not solved its task.
		if len(candidates[t.key]) == 0 && !unanswered[t.tree] {
			continue
		}
		if votes[t.Source] {
			tasks[i].Majority = new(evaluate.Majority(candidates[t.key]))
		}
		if estimates[t.Source] {
			tasks[i].Chosen = new(evaluate.Chosen(candidates[t.key]))
		}
	}
}

// mayReadRewards is false only for a search that is known to choose without them. puct is none, also with a value
// model: it backs up the reward of each rollout that ends.
func mayReadRewards(s search.Strategy) bool {
	return slices.ContainsFunc(s.Passes, func(p search.Pass) bool {
		switch a := p.Allocator.(type) {
		case interface{ ReadsRewards() bool }:
			return a.ReadsRewards()
		case search.Beam:
			return false
		case search.BestFirst:
			return a.Rank != search.ByEstimate && a.Traits().OutcomeAdaptive
		}
		return p.Allocator.Traits().OutcomeAdaptive
	})
}
