package method

import (
	"context"
	"fmt"

	"focus/search"
)

const (
	// searchName is the name of the strategy and of its allocator in the rows.
	searchName = "python"
	// defaultLeaves is the budget of a job that has written none.
	defaultLeaves = 256
	// maxExpansions limits a tree whatever its budget is.
	maxExpansions = 1 << 16
)

// Search is a search in Python. The zero value stands for one while a job file is checked, and plays nothing.
type Search struct {
	*function
	reads            searchReads
	budget           search.Cost
	hasDefaultBudget bool
	// planned is the declaration `planned_rollouts`, or 0.
	planned int
}

// searchReads says which attributes of a node the code may read.
type searchReads struct {
	// Reward and Value say that the name occurs anywhere in the files. If Declared, the user has chosen Reward.
	Reward, Value, Declared bool
	// RewardInSearch says that it occurs in the search itself, or in a function that it calls by name.
	RewardInSearch bool `json:"reward_in_search"`
}

// NewSearch loads a search. budget is the one that the job has written.
func (j *Job) NewSearch(ctx context.Context, c Config, budget search.Cost) (s *Search, err error) {
	s = &Search{budget: budget}
	var about struct {
		searchReads
		Planned int
	}
	s.function, err = j.load(ctx, "search", c, &about)
	if err != nil {
		return nil, err
	}
	s.reads = about.searchReads
	s.planned = about.Planned
	// A budget of tool calls alone never runs out if the model calls no tool.
	if budget == (search.Cost{ToolCalls: budget.ToolCalls}) {
		s.budget.Leaves = defaultLeaves
		s.hasDefaultBudget = true
		s.say(fmt.Sprintf("each tree may have up to %d rollouts; search.budget changes that limit", defaultLeaves))
	}
	return s, nil
}

// SearchOf returns the search of a strategy, or nil if that is not in Python.
func SearchOf(s search.Strategy) *Search {
	if len(s.Passes) == 0 {
		return nil
	}
	own, _ := s.Passes[0].Allocator.(*Search)
	return own
}

// Strategy returns one pass. Its credit compares siblings, which is right for a tree of any shape, and uses probes.
func (s *Search) Strategy() search.Strategy {
	return search.Strategy{Name: searchName, Credit: "td", Budget: s.budget, PlannedRollouts: s.planned, Passes: []search.Pass{{Allocator: s}}}
}

// Name implements [search.Allocator].
func (*Search) Name() string { return searchName }

// Traits says what the code can do. Each tree records what it has done there.
func (s *Search) Traits() search.Traits {
	return search.Traits{Inner: true, OutcomeAdaptive: s.reads.Reward || s.reads.Value}
}

// ReadsRewards reports whether the code gets rewards. If not, they are never sent to it.
func (s *Search) ReadsRewards() bool { return s.reads.Reward }

// PreferWholeGroups gives up rewards that only other code in the file names, such as a credit. If the search reads one
// after all, it gets an error that names the declaration. Call it before the first tree.
func (s *Search) PreferWholeGroups() {
	if !s.reads.Declared && !s.reads.RewardInSearch {
		s.reads.Reward = false
	}
}

// Open returns a [search.Waiter]. It does not call Python.
func (s *Search) Open(v *search.View) search.Selector {
	return &planner{Search: s, tree: v.Tree(), released: map[search.NodeID]bool{}}
}
