package method

import (
	"context"
	"fmt"
	"slices"

	"focus/agent/batch"
	"focus/internal/config/embedded"
	"focus/internal/fault/blame"
	"focus/rollout"
	"focus/search"
)

// funcSearch is a search that a user has written as a Go function. It lets that [search.Func] ask and score with the
// job's policy.
type funcSearch struct {
	// function has no Python code here. It only names the search in errors and warnings.
	*function
	own search.Func
	// allocator is own, or the user's wrapper of it.
	allocator search.Allocator
	stateKey
}

// AdoptFunc wraps the allocator of s so that the engine can run it, if that allocator is or embeds a [search.Func].
// It returns any other strategy unchanged.
func (j *Job) AdoptFunc(s search.Strategy) (search.Strategy, error) {
	for _, p := range s.Passes {
		own, ok := embedded.Find[search.Func](p.Allocator)
		if pointer, isPointer := embedded.Find[*search.Func](p.Allocator); isPointer {
			own, ok = *pointer, true
		}
		if !ok {
			continue
		}
		if err := s.Validate(); err != nil {
			return s, fmt.Errorf("search: %w", err)
		}
		if s.Budget != own.Strategy().Budget {
			own.Budget = s.Budget // the user has changed the strategy's budget, so it is not the default
		}
		p.Allocator = &funcSearch{function: &function{job: j, section: "search", path: s.Name}, own: own, allocator: p.Allocator}
		s.Passes = []search.Pass{p}
	}
	return s, nil
}

func (s *funcSearch) Name() string { return s.allocator.Name() }

func (s *funcSearch) Traits() search.Traits { return s.allocator.Traits() }

func (s *funcSearch) ReadsRewards() bool { return s.own.ReadsRewards }

func (s *funcSearch) Memory() SearchMemory {
	return SearchMemory{State: s.own.UsesState, Shared: s.own.UsesShared}
}

func (s *funcSearch) Rehearse(ctx context.Context, player batch.Player, tree *search.Search, start search.Checkpoint) (string, error) {
	return s.rehearseSearch(ctx, player, tree, start)
}

func (s *funcSearch) Open(v *search.View) search.Selector {
	selector := s.allocator.Open(v)
	run, ok := embedded.Find[*search.FuncRun](selector)
	if !ok {
		return selector // a wrapper has chosen another search for this tree
	}
	return &funcPlanner{FuncRun: run, selector: selector, of: s, tree: v.Tree()}
}

// funcPlanner runs a search that is written as a Go function on one tree.
type funcPlanner struct {
	*search.FuncRun
	// selector is FuncRun, or the user's wrapper of it.
	selector search.Selector
	of       *funcSearch
	tree     *search.Tree
	// with gives access to the policy and the log during the current call of Plan.
	with batch.Access
	// asked is the state of the search's questions between rounds.
	asked progress
	// written is what the latest call of the search's function has left for later groups, unless writeErr is set.
	written  batch.Written
	writeErr error
	// hasMadeUp says that the search function has been given made-up data in the check at the start.
	isRehearsal, hasMadeUp bool
}

func (p *funcPlanner) Next() (search.Pick, bool) { return p.selector.Next() }

func (p *funcPlanner) Applied(x search.Expansion, nodes []*search.Node) { p.selector.Applied(x, nodes) }

func (p *funcPlanner) beginRehearsal() { p.isRehearsal = true }

func (p *funcPlanner) Plan(ctx context.Context, with batch.Access, turns int) (picks int, err error) {
	p.with = with
	can := search.Abilities{MaxTurns: turns, Text: p.of.job.textOf, Ask: p.ask, Score: p.score, Remember: p.remember}
	if p.isRehearsal {
		can.Text = func([]rollout.TokenID) string { return madeUp }
	}
	picks, err = p.FuncRun.Plan(ctx, can)
	// The search may fail to parse a made-up text although it can parse every real one. Such an error must not stop the
	// job.
	isSure := ctx.Err() != nil || slices.Contains([]blame.Verdict{blame.Refused, blame.Job}, blame.Of(err))
	if err != nil && p.hasMadeUp && !isSure {
		return 0, dryRunError(err.Error())
	}
	p.hasMadeUp = p.isRehearsal
	return picks, err
}

func (p *funcPlanner) Finish() {
	if !p.Returned() {
		p.of.warnOfDefaultBudget(p.of.own, "Func.Budget, as in search.Cost{Leaves: 1024}")
	}
	p.Close()
}
