package method

import (
	"context"

	"focus/internal/batch/engine"
	"focus/internal/batch/wiring"
	"focus/search"
)

// funcSearch is a search that a user has written as a Go function. It lets that [search.Func] ask and score with the
// job's policy, and gives it a memory of earlier groups.
type funcSearch struct {
	*wiring.FuncSearch
	// function has no Python code here. It only names the search in errors and warnings.
	*function
	stateKey
}

// AdoptFunc wraps the allocator of s so that the engine can run it, if that allocator is or wraps a [search.Func].
// It returns any other strategy unchanged.
func (j *Job) AdoptFunc(s search.Strategy) (search.Strategy, error) {
	s, own, err := wiring.AdoptFunc(s, j.warnings())
	if own != nil {
		s.Passes[0].Allocator = &funcSearch{FuncSearch: own, function: &function{job: j, section: "search", path: s.Name}}
	}
	return s, err
}

func (s *funcSearch) Memory() SearchMemory {
	return SearchMemory{State: s.Own.UsesState, Shared: s.Own.UsesShared}
}

func (s *funcSearch) Open(v *search.View) search.Selector {
	selector := s.FuncSearch.Open(v)
	plain, ok := selector.(*wiring.FuncPlanner)
	if !ok {
		return selector // a wrapper has chosen another search for this tree
	}
	return &funcPlanner{FuncPlanner: plain, of: s, tree: v.Tree()}
}

// funcPlanner runs a search that is written as a Go function on one tree.
type funcPlanner struct {
	*wiring.FuncPlanner
	of   *funcSearch
	tree *search.Tree
	// with gives access to the policy and the log during the current call of Plan.
	with engine.Access
	// asked is the state of the search's questions between rounds.
	asked progress
	// written is what the latest call of the search's function has left for later groups, unless writeErr is set.
	written  engine.Written
	writeErr error
}

func (p *funcPlanner) Plan(ctx context.Context, with engine.Access, turns int) (picks int, err error) {
	p.with = with
	return p.PlanWith(ctx, search.Abilities{MaxTurns: turns, Text: p.of.job.textOf, Ask: p.ask, Score: p.score, Remember: p.remember})
}
