package cli

import (
	"slices"

	"focus/cmd/internal/cli/evaluate"
	"focus/cmd/internal/training"
	"focus/dataset"
	"focus/internal/task/taskcontent"
	"focus/internal/text/figures"
	"focus/rollout"
	"focus/search"
)

// evaluatedTree has what a run says about one task.
type evaluatedTree struct {
	figures.Task
	content taskcontent.Content
	// counted has the rollouts that count.
	counted    []*dataset.Entry
	candidates []evaluate.Candidate
	// returned is the rollout that the search has returned, or nil.
	returned *dataset.Entry
	// hasUnplayed says that a rollout has failed before it had a row.
	hasUnplayed bool
	// hasUnscored says that a rollout has no reward.
	hasUnscored bool
}

func roleOf(e *dataset.Entry) figures.Role {
	return figures.Rollout{Scored: e.Scored, Hinted: e.Hinted, Probe: e.Probe, Apart: e.Rewound}.Role()
}

// readTrees reads the run in dir, and gives each row to rows.
func readTrees(dir string, above float64, rows *training.Evaluated) (map[rollout.TreeID]*evaluatedTree, error) {
	run, err := dataset.Read(dir)
	if err != nil {
		return nil, err
	}
	parts, err := run.Indexes()
	if err != nil {
		return nil, err
	}
	trees := map[rollout.TreeID]*evaluatedTree{}
	entries := map[rollout.RolloutID]*dataset.Entry{}
	for _, p := range parts {
		for _, t := range p.Trees {
			trees[t.ID] = &evaluatedTree{content: t.Content}
		}
		for i := range p.Rollouts {
			e := &p.Rollouts[i]
			entries[e.ID] = e
			tree := trees[p.Trees[e.Tree].ID]
			tree.Add(roleOf(e), e.Reward, above)
			tree.hasUnplayed = tree.hasUnplayed || e.ID == ""
			tree.hasUnscored = tree.hasUnscored || !e.Scored
		}
	}
	for s, err := range run.Samples() {
		if err != nil {
			return nil, err
		}
		rows.Add(s)
		if s.IsLastRow {
			trees[s.TreeID].addLastRow(s, entries[s.RolloutID], above)
		}
	}
	return trees, nil
}

func (t *evaluatedTree) addLastRow(s *dataset.Sample, e *dataset.Entry, above float64) {
	role := roleOf(e)
	if role == figures.Counted {
		t.counted = append(t.counted, e)
	}
	if role == figures.Counted || role == figures.Apart {
		t.candidates = append(t.candidates, evaluate.Candidate{Answer: evaluate.AnswerOf(s), Estimate: s.Info.Estimate, Solved: e.IsAbove(above)})
	}
	if s.Info.Volatile != nil && s.Info.Volatile.Returned {
		t.returned = e
	}
}

// successOfReturned returns 1 or 0, or nil if a failure may have cost the task its answer.
func (t *evaluatedTree) successOfReturned(above float64) *float64 {
	switch {
	case t.returned == nil && t.Counts() && !t.hasUnplayed:
		return new(0.0) // the search has given up, or its budget has ended it
	case t.returned == nil || !t.returned.Scored:
		return nil
	case t.returned.Reward > above:
		return new(1.0)
	}
	return new(0.0)
}

// noteReturned sets the success of the answers that the search has returned, if it has returned any.
func (e *evaluation) noteReturned(tasks []evaluate.Task, trees map[rollout.TreeID]*evaluatedTree, above float64) {
	hasAnswer := func(t listedTask) bool { return trees[t.tree] != nil && trees[t.tree].returned != nil }
	if !slices.ContainsFunc(e.all, hasAnswer) {
		return
	}
	for i, t := range e.all {
		if tree := trees[t.tree]; tree != nil {
			tasks[i].Returned = tree.successOfReturned(above)
			tasks[i].ReturnedHinted = hasAnswer(t) && tree.returned.Hinted
		}
	}
}

// pickAnswers sets the majority vote and the chosen answer of the tasks, in each source that has answers or estimates.
func (e *evaluation) pickAnswers(tasks []evaluate.Task, trees map[rollout.TreeID]*evaluatedTree) {
	votes, estimates := map[string]bool{}, map[string]bool{}
	for _, t := range e.all {
		if trees[t.tree] == nil {
			continue
		}
		for _, c := range trees[t.tree].candidates {
			votes[t.Source] = votes[t.Source] || c.Answer != ""
			estimates[t.Source] = estimates[t.Source] || c.Estimate != nil
		}
	}
	for i, t := range e.all {
		// A failure of the infrastructure is not counted, but a search that finds no answer has not solved its task.
		tree := trees[t.tree]
		if tree == nil || len(tree.candidates) == 0 && !tree.Unfinished() {
			continue
		}
		if votes[t.Source] {
			tasks[i].Majority = new(evaluate.Majority(tree.candidates))
		}
		if estimates[t.Source] {
			tasks[i].Chosen = new(evaluate.Chosen(tree.candidates))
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
