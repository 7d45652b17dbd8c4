package method

import (
	"context"
	"errors"
	"fmt"
	"maps"

	contexts "focus/context"
	"focus/internal/branchdata"
	"focus/policy"
	"focus/rollout"
)

// hooks says which methods of ContextManager a manager overrides.
type hooks struct {
	// Decides is for `should_compact`, and Initializes for `initialize`.
	Decides, Initializes bool
	// BranchPoints is every_decision, sparse, or empty.
	BranchPoints string `json:"branch_points"`
}

// BuiltInOf returns the JSON of the built-in manager that the file of m has made, or "". That takes the place of m.
func BuiltInOf(m contexts.Manager) string {
	if own, ok := m.(*manager); ok {
		return own.defined.BuiltIn
	}
	return ""
}

// IsManager reports whether m is a manager in Python.
func IsManager(m contexts.Manager) bool {
	_, ok := m.(*manager)
	return ok
}

// branchPoints returns those that m has chosen, or nil.
func (m *manager) branchPoints() rollout.BranchPoints {
	byName := map[string]rollout.BranchPoints{"every_decision": rollout.EveryDecision{}, "sparse": rollout.SparseCheckpoints{}}
	return byName[m.defined.Hooks.BranchPoints]
}

// BranchPointsOf returns those that the managers in Python have chosen, or nil. It refuses different choices.
func BranchPointsOf(list contexts.Manager) (chosen rollout.BranchPoints, err error) {
	for _, m := range managersIn(list) {
		points := m.branchPoints()
		if points == nil {
			continue
		}
		if chosen != nil && chosen != points {
			return nil, fmt.Errorf("%s has other `branch_points` than an earlier manager: remove one, or set search.branch_points", m.path)
		}
		chosen = points
	}
	return chosen, nil
}

// mustInitialize reports whether `initialize` is still to be called. That happens before the first turn, and not in
// [contexts.Initializer], whose errors are never retried: a worker can end, and a service can be down.
func (m *manager) mustInitialize(rs *rollout.State) bool {
	return m.defined.Hooks.Initializes && branchdata.Get[memories](rs)[m] == nil
}

// initialize calls `initialize`, and returns what the branch keeps of it.
func (v *visit) initialize(ctx context.Context) (map[string]any, error) {
	v.input.Initialize = true
	out, err := v.call(ctx)
	if err != nil {
		return nil, err
	}
	if out.Refused {
		return nil, v.incomplete(out.Text, out.Truncated)
	}
	return v.branchData(), nil
}

// initializeAndCompact is Compact before the first turn.
func (m *manager) initializeAndCompact(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
	data, err := m.newVisit(c).initialize(ctx)
	if err != nil {
		return contexts.Result{}, err
	}
	c.Rollout = withData(c.Rollout, data)
	unchanged := contexts.Result{Unchanged: true, Data: data}
	if c.Reason == contexts.ReasonThreshold && !m.ShouldCompact(c.Rollout, policy.Prompt{Tokens: c.Prompt}, c.Agent) {
		return unchanged, nil
	}
	res, err := m.newVisit(c).compact(ctx)
	if errors.Is(err, contexts.ErrDeclined) {
		return unchanged, nil
	}
	maps.Copy(data, res.Data)
	res.Data = data
	return res, err
}

// rehearseStart returns rs after `initialize`.
func (m *manager) rehearseStart(ctx context.Context, rs rollout.State, a contexts.Agent) (rollout.State, error) {
	if !m.mustInitialize(&rs) {
		return rs, nil
	}
	v := m.newVisit(&contexts.Compaction{Seed: rs.Seed, Rollout: rs, Agent: a, Tools: a.Tools()})
	v.input.Rehearsal = true
	data, err := v.initialize(ctx)
	return withData(rs, data), err
}

func withData(rs rollout.State, data map[string]any) rollout.State {
	for key, value := range data {
		rs = rs.WithContextData(key, value)
	}
	return rs
}
