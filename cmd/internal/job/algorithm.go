package job

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"focus/cmd/internal/job/method"
	"focus/internal/batch/engine"
	"focus/internal/batch/wiring"
	"focus/internal/resume/replies"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// Algorithm has the search strategy, the advantage estimator and the value model of a job. Together they decide
// which rollouts a task gets, and what a trainer learns from them. All sources share them.
type Algorithm struct {
	Strategy search.Strategy
	Estimate Estimator
	Values   ValueModel

	// valueID names the value model with its keys, in the log of replies.
	valueID string
}

// build builds the sections search, credit and value, and returns the error of each. It notes in d whether the
// search branches.
func (a *Algorithm) build(p *Plan, d *Deps, methods *method.Job) []error {
	c, r := p.Config, p.registry
	var errSearch, errCredit, errValue error
	a.Strategy, errSearch = build(p, &r.Strategies, *d, c.Search)
	if errSearch == nil {
		a.Strategy, errSearch = methods.AdoptFunc(a.Strategy)
	}
	d.Branches = a.Strategy.Inner()
	a.Estimate, errCredit = build(p, &r.Estimators, *d, c.Credit)
	if p.AnyCredit {
		a.Estimate.Estimate = withTDForLots(a.Estimate.Estimate)
	}
	if errSearch == nil && KindOf(&r.Estimators, c.Credit).ForCritic {
		errSearch = c.Search.Under(a.checkForCritic(KindOf(&r.Strategies, c.Search)))
	}
	if own := method.OwnSearchOf(a.Strategy); own != nil && errCredit == nil {
		own.ShareState(a.Estimate.Method)
	}
	if c.Value.Given() {
		a.Values, errValue = build(p, &r.Values, *d, c.Value)
	}
	if c.Value.Given() && !p.isGiven(c.Value) {
		keys, err := r.Values.JSON(c.Value)
		a.valueID = c.Value.Kind + string(keys)
		errValue = cmp.Or(errValue, err)
	}
	return []error{errSearch, errCredit, errValue}
}

// withTDForLots gives each tree with a lot to td, which accepts all of them.
func withTDForLots(estimate func(credit.Tree) (*credit.Credit, error)) func(credit.Tree) (*credit.Credit, error) {
	td := credit.Estimator{Method: credit.TD{Form: credit.TDLOO}, Options: credit.DefaultOptions()}
	return func(t credit.Tree) (*credit.Credit, error) {
		if slices.ContainsFunc(t.Nodes, func(n credit.Node) bool { return n.Chance != 0 }) {
			return td.Estimate(t)
		}
		return estimate(t)
	}
}

// checkForCritic refuses a search whose returns are no fair samples of the policy's values.
func (a *Algorithm) checkForCritic(search Kind) error {
	switch {
	case !search.OnlyGroup:
		return errors.New("kind: `credit: critic` cannot train on trees: write `search: {kind: group, size: 1}`")
	case a.Strategy.OffAnchor():
		return errors.New("proposal: with `credit: critic`, the critic would learn the values of another policy: remove it")
	case a.Strategy.OutcomeAdaptive():
		return errors.New("`credit: critic` needs groups of a fixed size: remove pilot and until_spread")
	}
	return nil
}

// values returns the value model in the form that the engine calls, or nil if the job has none. The values of a model
// that is not a user's function go through the log of replies.
func (a *Algorithm) values(log *replies.Log, sources Sources) *engine.Values {
	switch {
	case !a.Values.exists():
		return nil
	case a.Values.python != nil:
		return &engine.Values{Ask: a.Values.python.Estimate, EveryNode: true}
	case a.Values.function != nil:
		return wiring.Values(a.Values.function)
	}
	logged := log.Values(a.valueID, sources.prompt, a.Values.Values)
	ask := func(ctx context.Context, _ engine.Access, _ *rollout.State, path []rollout.State) ([]*float64, error) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return logged(ctx, path), ctx.Err()
	}
	return &engine.Values{Ask: ask, ReadsPictures: a.Values.ReadsPictures}
}

// estimator returns the advantage estimator in the form that the engine takes.
func (a *Algorithm) estimator(sources Sources) engine.Estimator {
	e := a.Estimate
	return engine.Estimator{
		Credit: a.credit(sources), Fold: e.Fold, DropBy: cmp.Or(e.Options, &credit.Options{}).DropBy,
		ReadsMistakes: e.readsMistakes(), ComparesHints: method.ComparesHints(e.Method), OnlyDistill: e.distill.Only,
	}
}

// credit returns the function that computes the advantages. An estimator in Python also gets the texts of its group.
func (a *Algorithm) credit(sources Sources) engine.Credit {
	if !method.HasCredit(a.Estimate.Method) {
		return engine.CreditOf(a.Estimate.Estimate)
	}
	return func(ctx context.Context, c *engine.CreditCall, agent string, numbers credit.Tree) (*credit.Credit, error) {
		g := method.Group{Tree: c.Tree, Agent: agent, Shares: sources.Of(c.Tree.Task).Shares()}
		return method.Estimate(ctx, credit.Estimator{Method: a.Estimate.Method, Options: *a.Estimate.Options}, c, g, numbers)
	}
}

// CreditKeepsState reports whether the advantages of a group depend on the earlier groups of its task.
func (a *Algorithm) CreditKeepsState() bool { return method.KeepsState(a.Estimate.Method) }

// SearchMemory says what the search reads of earlier groups.
func (a *Algorithm) SearchMemory() method.SearchMemory {
	if own := method.OwnSearchOf(a.Strategy); own != nil {
		return own.Memory()
	}
	return method.SearchMemory{}
}

// KeepsState reports whether the search or the estimator keeps a state for each task.
func (a *Algorithm) KeepsState() bool { return a.CreditKeepsState() || a.SearchMemory().State }
