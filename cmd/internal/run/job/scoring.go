package job

import (
	"cmp"
	"context"
	"fmt"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/method"
	"focus/internal/replies"
	"focus/rollout"
	"focus/search/credit"
	"focus/search/value"
)

// ValueInPython returns the value model of a user's file.
func ValueInPython(v *method.Value) ValueModel {
	return ValueModel{python: v, Try: func(ctx context.Context, s rollout.State) error { return v.Rehearse(ctx, s.Seed) }}
}

// ValueInGo returns the value model of a Go function. Its values are not logged, because nothing can tell whether a
// later run has the same function.
func ValueInGo(f value.Func) ValueModel { return ValueModel{function: f, ReadsPictures: true} }

func (m ValueModel) exists() bool { return m.Values != nil || m.valuesEveryNode() }

// valuesEveryNode reports whether the model is a function of the user, which also gets the ends of rollouts.
func (m ValueModel) valuesEveryNode() bool { return m.python != nil || m.function != nil }

// values returns the value model, or nil.
func (l *Live) values(log *replies.Log) *engine.Values {
	switch {
	case !l.Values.exists():
		return nil
	case l.Values.python != nil:
		return &engine.Values{Ask: l.Values.python.Estimate, EveryNode: true}
	case l.Values.function != nil:
		ask := func(ctx context.Context, _ engine.Access, _ *rollout.State, path []rollout.State) ([]*float64, error) {
			return l.Values.function.Values(ctx, path)
		}
		return &engine.Values{Ask: ask, EveryNode: true, ReadsPictures: true}
	}
	logged := log.Values(l.valueID, l.prompt, l.Values.Values)
	ask := func(ctx context.Context, _ engine.Access, _ *rollout.State, path []rollout.State) ([]*float64, error) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return logged(ctx, path), ctx.Err()
	}
	return &engine.Values{Ask: ask, ReadsPictures: l.Values.ReadsPictures}
}

// credit returns the estimator. One in Python also gets the texts of its group.
func (l *Live) credit() engine.Credit {
	if !method.HasCredit(l.Estimate.Method) {
		return engine.CreditOf(l.Estimate.Estimate)
	}
	return func(ctx context.Context, c *engine.CreditCall, agent string, numbers credit.Tree) (*credit.Credit, error) {
		g := method.Group{Tree: c.Tree, Agent: agent, Shares: l.SourceOf(c.Tree.Task).Shares()}
		return method.Estimate(ctx, credit.Estimator{Method: l.Estimate.Method, Options: *l.Estimate.Options}, c, g, numbers)
	}
}

// CreditKeepsState reports whether the credit of a group depends on the earlier groups of its task.
func (l *Live) CreditKeepsState() bool { return method.KeepsState(l.Estimate.Method) }

// rehearseCredit calls an estimator in Python on made-up groups that look like those of a source.
func (l *Live) rehearseCredit(ctx context.Context, from *Source) error {
	r := method.Rehearsal{Task: from.first, Rollouts: cmp.Or(l.Strategy.Rollouts, 8), Turns: 3, Valued: l.Values.valuesEveryNode()}
	if from.Single {
		r.Turns = 1
	}
	for _, reward := range from.Rewards {
		r.Rewards = append(r.Rewards, reward.Name)
	}
	return l.Plan.Config.Credit.Under(method.RehearseCredit(ctx, l.Estimate.Method, r))
}

// unusedValues warns of a search that could choose by the value model, and does not. It is empty for any other.
func (l *Live) unusedValues() string {
	key := map[string]string{"beam": "rank: estimate", "best-first": "rank: estimate", "puct": "step: 1"}[l.Strategy.Name]
	if key == "" || !l.Values.valuesEveryNode() || l.Strategy.Values() {
		return ""
	}
	return fmt.Sprintf("%s does not rank its nodes by the value model. If it should, set search.%s", l.Strategy.Name, key)
}
