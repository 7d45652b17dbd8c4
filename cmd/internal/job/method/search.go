package method

import (
	"context"
	"fmt"

	"focus/search"
)

// searchName is the name under which the output of a run records a Python search and its allocator.
const searchName = "python"

// Search is a search that a user has written in Python. The zero value stands in for one while a job file is checked,
// and generates nothing.
type Search struct {
	*function
	reads searchReads
	// budget is search.budget as the job gives it, without defaults.
	budget search.Cost
	// planned is the declaration `planned_rollouts`, or 0.
	planned int
	memory  SearchMemory
	stateKey
}

// searchReads says whether the code of a Python search may read the reward and the value of a node.
type searchReads struct {
	// Reward and Value say that the names `reward` and `value` occur anywhere in the user's files. Declared says that
	// the user has set Reward with `reads_rewards`.
	Reward, Value, Declared bool
	// RewardInSearch says that the name `reward` occurs in the search function itself, or in a function that it calls
	// by name.
	RewardInSearch bool `json:"reward_in_search"`
}

// searchDefinition is the Python worker's description of a search. Planned is the declaration `planned_rollouts`, or 0.
type searchDefinition struct {
	searchReads
	SearchMemory
	Planned int
}

// NewSearch loads a search from a Python file. budget is search.budget as the job gives it, without defaults.
func (j *Job) NewSearch(ctx context.Context, c Config, budget search.Cost) (s *Search, err error) {
	s = &Search{budget: budget}
	var about searchDefinition
	s.function, err = j.load(ctx, "search", c, &about)
	if err != nil {
		return nil, err
	}
	s.reads = about.searchReads
	s.planned = about.Planned
	s.memory = about.SearchMemory
	if limit := s.Strategy().Budget; limit != budget {
		s.say(fmt.Sprintf("each tree may have up to %d rollouts; search.budget changes that limit", limit.Leaves))
	}
	return s, nil
}

// SearchOf returns the Python search of a strategy, or nil if the strategy is not written in Python.
func SearchOf(s search.Strategy) *Search {
	if len(s.Passes) == 0 {
		return nil
	}
	own, _ := s.Passes[0].Allocator.(*Search)
	return own
}

// declared returns what the search would declare if it were written in Go.
func (s *Search) declared() search.Func {
	return search.Func{ReadsRewards: s.reads.Reward, ReadsValues: s.reads.Value, Budget: s.budget, PlannedRollouts: s.planned}
}

// Strategy returns the strategy that runs this search. It equals the strategy of a [search.Func], with s as its
// allocator.
func (s *Search) Strategy() search.Strategy {
	strategy := s.declared().Strategy()
	strategy.Name = searchName
	strategy.Passes[0].Allocator = s
	return strategy
}

// Name implements [search.Allocator].
func (*Search) Name() string { return searchName }

// Traits says what the user's search may do, such as reading rewards. Each tree records what the search has really done
// in it.
func (s *Search) Traits() search.Traits {
	traits := s.declared().Traits()
	traits.Func = nil // the function is in Python
	return traits
}

// ReadsRewards reports whether the user's search gets the rewards of nodes. If not, they are never sent to Python.
func (s *Search) ReadsRewards() bool { return s.reads.Reward }

// Memory says which of the parameters `state` and `shared` the user's search has.
func (s *Search) Memory() SearchMemory { return s.memory }

// PreferWholeGroups withholds rewards from the search if only other code in its file, such as an estimator, names
// `reward`. If the search reads a reward after all, it gets an error that names the declaration. Call it before the
// first tree.
func (s *Search) PreferWholeGroups() {
	if !s.reads.Declared && !s.reads.RewardInSearch {
		s.reads.Reward = false
	}
}

// Open returns the [search.Waiter] that runs the search on one tree. It does not call Python yet.
func (s *Search) Open(v *search.View) search.Selector {
	p := &planner{Search: s, Rounds: search.NewRounds(v), tree: v.Tree(), released: map[search.NodeID]bool{}}
	v.WaitFor(p)
	return p
}
