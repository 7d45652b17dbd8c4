package wiring

import (
	"context"
	"fmt"
	"slices"

	"focus/internal/batch/engine"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search"
)

// FuncSearch is the allocator with which the engine runs a [search.Func].
type FuncSearch struct {
	// Allocator is Own, or the user's wrapper of it.
	search.Allocator
	Own search.Func

	name     string
	warnings *notice.Channel
}

// AdoptFunc returns s with a [*FuncSearch] as its only allocator, if an allocator of s is or wraps a [search.Func].
// It returns any other strategy unchanged, and nil.
func AdoptFunc(s search.Strategy, warnings *notice.Channel) (search.Strategy, *FuncSearch, error) {
	for _, p := range s.Passes {
		if p.Allocator == nil || p.Allocator.Traits().Func == nil {
			continue
		}
		own := *p.Allocator.Traits().Func
		if err := s.Validate(); err != nil {
			return s, nil, fmt.Errorf("search: %w", err)
		}
		if s.Budget != own.Strategy().Budget {
			own.Budget = s.Budget // the user has changed the strategy's budget, so it is not the default
		}
		adopted := &FuncSearch{Allocator: p.Allocator, Own: own, name: s.Name, warnings: warnings}
		p.Allocator = adopted
		s.Passes = []search.Pass{p}
		return s, adopted, nil
	}
	return s, nil, nil
}

// ReadsRewards reports whether each rollout must be scored as soon as it ends.
func (s *FuncSearch) ReadsRewards() bool { return s.Own.ReadsRewards }

// Open returns a [*FuncPlanner], unless a wrapper has chosen another search for this tree.
func (s *FuncSearch) Open(v *search.View) search.Selector {
	selector := s.Allocator.Open(v)
	run := v.FuncRun()
	if run == nil {
		return selector
	}
	return &FuncPlanner{FuncRun: run, selector: selector, of: s}
}

// FuncPlanner runs a [search.Func] on one tree. The function cannot ask the policy, and has no memory of earlier groups.
// A planner that embeds this one adds these with [FuncPlanner.PlanWith].
type FuncPlanner struct {
	*search.FuncRun
	// IsRehearsal says that the tree has made-up turns.
	IsRehearsal bool

	// selector is FuncRun, or the user's wrapper of it.
	selector search.Selector
	of       *FuncSearch
	// hasMadeUp says that the function has been given made-up data.
	hasMadeUp bool
}

// Next implements [search.Selector].
func (p *FuncPlanner) Next() (search.Pick, bool) { return p.selector.Next() }

// Applied implements [search.Selector].
func (p *FuncPlanner) Applied(x search.Expansion, nodes []*search.Node) { p.selector.Applied(x, nodes) }

// BeginRehearsal switches to made-up texts.
func (p *FuncPlanner) BeginRehearsal() { p.IsRehearsal = true }

// Plan gets the next round from the function, and returns the number of its expansions.
func (p *FuncPlanner) Plan(ctx context.Context, with engine.Access, turns int) (picks int, err error) {
	text := func(ids []rollout.TokenID) string {
		can := with.Policy.Abilities()
		if can.Text != nil {
			return can.Text(ids)
		}
		decoded, _ := can.Decode(ids)
		return decoded
	}
	return p.PlanWith(ctx, search.Abilities{
		MaxTurns: turns, Text: text,
		Ask: refused[search.Question, search.Reply]("Ask"), Score: refused[rollout.ScoreRequest, rollout.ScoreResult]("Score"),
	})
}

// refused returns an ability of a search that stops the job.
func refused[In, Out any](method string) func(context.Context, []In, func(search.Cost) bool) ([]Out, search.Cost, error) {
	return func(context.Context, []In, func(search.Cost) bool) ([]Out, search.Cost, error) {
		return nil, search.Cost{}, blame.Mark(blame.Job, fmt.Errorf("the search calls %s, so use cmd.Job, which takes the same parts", method))
	}
}

// PlanWith is [FuncPlanner.Plan] with the given abilities.
func (p *FuncPlanner) PlanWith(ctx context.Context, can search.Abilities) (picks int, err error) {
	if p.IsRehearsal {
		can.Text = func([]rollout.TokenID) string { return MadeUp }
	}
	picks, err = p.FuncRun.Plan(ctx, can)
	// The search may fail to parse a made-up text although it can parse every real one. Such an error must not stop the
	// job.
	isSure := ctx.Err() != nil || slices.Contains([]blame.Verdict{blame.Refused, blame.Job}, blame.Of(err))
	if err != nil && p.hasMadeUp && !isSure {
		return 0, DryRunError(err.Error())
	}
	p.hasMadeUp = p.IsRehearsal
	return picks, err
}

// Finish ends the search of a complete tree.
func (p *FuncPlanner) Finish() {
	if !p.Returned() {
		WarnOfDefaultBudget(p.of.warnings, p.of.name, p.of.Own, "Func.Budget, as in search.Cost{Leaves: 1024}")
	}
	p.Close()
}

// Written returns nothing, because the function has no memory.
func (*FuncPlanner) Written() (engine.Written, error) { return engine.Written{}, nil }

// WarnOfDefaultBudget warns that a search was ended before it returned, if the budget was the default one. setting
// names what the user can write to raise the budget.
func WarnOfDefaultBudget(warnings *notice.Channel, name string, declared search.Func, setting string) {
	if limit := declared.Strategy().Budget; limit != declared.Budget {
		warnings.Warn(notice.SearchCut, fmt.Sprintf(
			"search %s: the default budget of %d leaves has ended a search before it returned. Set %s", name, limit.Leaves, setting))
	}
}
