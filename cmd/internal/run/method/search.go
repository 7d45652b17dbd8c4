package method

import (
	"context"
	"fmt"

	"focus/internal/notice"
	"focus/search"
)

// searchName is the name of the strategy and of its allocator in the rows.
const searchName = "python"

// Search is a search in Python. The zero value stands for one while a job file is checked, and plays nothing.
type Search struct {
	*function
	reads searchReads
	// budget is the one that the job has written.
	budget search.Cost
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
	if limit := s.Strategy().Budget; limit != budget {
		s.say(fmt.Sprintf("each tree may have up to %d rollouts; search.budget changes that limit", limit.Leaves))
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

// declared returns what the search would declare if it were written in Go.
func (s *Search) declared() search.Func {
	return search.Func{ReadsRewards: s.reads.Reward, ReadsValues: s.reads.Value, Budget: s.budget, PlannedRollouts: s.planned}
}

// Strategy returns the strategy of a [search.Func], with s as its allocator.
func (s *Search) Strategy() search.Strategy {
	strategy := s.declared().Strategy()
	strategy.Name = searchName
	strategy.Passes[0].Allocator = s
	return strategy
}

// Name implements [search.Allocator].
func (*Search) Name() string { return searchName }

// Traits says what the code can do. Each tree records what it has done there.
func (s *Search) Traits() search.Traits { return s.declared().Traits() }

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
	return &planner{Search: s, Rounds: search.NewRounds(v), tree: v.Tree(), released: map[search.NodeID]bool{}}
}

// warnOfDefaultBudget is for a search that has not returned. setting names what the user can write.
func (f *function) warnOfDefaultBudget(declared search.Func, setting string) {
	if limit := declared.Strategy().Budget; limit != declared.Budget {
		notice.To(f.job.Notice).Warn(notice.SearchCut, fmt.Sprintf(
			"search %s: the default budget of %d leaves has ended a search before it returned. Set %s", f.path, limit.Leaves, setting))
	}
}
