package method

import (
	"context"
	"errors"
	"fmt"
	"maps"

	contexts "focus/context"
	"focus/internal/turn/branchdata"
	"focus/policy"
	"focus/rollout"
)

// hooks says which methods of the Python class ContextManager a user's manager overrides.
type hooks struct {
	// Decides says that the manager overrides `should_compact`, and Initializes that it overrides `initialize`.
	Decides, Initializes bool
	// ChecksPolicy says that the manager overrides `check_policy`.
	ChecksPolicy bool `json:"checks_policy"`
	// BranchPoints says where a search may branch: "every_decision", "sparse", or empty if the manager has not chosen.
	BranchPoints string `json:"branch_points"`
}

// BuiltInOf returns the JSON of the built-in context manager that the Python file of m has made, or "". The job must
// use that built-in manager in place of m.
func BuiltInOf(m contexts.Manager) string {
	if own, ok := m.(*manager); ok {
		return own.defined.BuiltIn
	}
	return ""
}

// branchPoints returns the manager's choice of where a search may branch, or nil if it has made none.
func (m *manager) branchPoints() rollout.BranchPoints {
	byName := map[string]rollout.BranchPoints{"every_decision": rollout.EveryDecision{}, "sparse": rollout.SparseCheckpoints{}}
	return byName[m.defined.Hooks.BranchPoints]
}

// CheckBranchPoints refuses a list in which two managers in Python declare different branch points.
func CheckBranchPoints(list contexts.Manager) error {
	var chosen rollout.BranchPoints
	for _, m := range managersIn(list) {
		points := m.branchPoints()
		if points == nil {
			continue
		}
		if chosen != nil && chosen != points {
			return fmt.Errorf("%s has other `branch_points` than an earlier manager: remove one, or set search.branch_points", m.path)
		}
		chosen = points
	}
	return nil
}

// policyTraits is the argument of `check_policy`.
type policyTraits struct {
	Kind          string `json:"kind"`
	Model         string `json:"model"`
	ContextLength int    `json:"context_length"`
	ExactTokens   bool   `json:"exact_tokens"`
	CanScore      bool   `json:"can_score"`
}

// checkPolicy calls the manager's `check_policy`. A job makes many agents, but asks only once about each policy.
func (m *manager) checkPolicy(p policy.Policy) error {
	if !m.defined.Hooks.ChecksPolicy {
		return nil
	}
	can := p.Abilities()
	traits := policyTraits{
		Kind: can.Description.Kind, Model: can.Description.Model, ContextLength: can.Window,
		ExactTokens: can.ExactTokens, CanScore: can.Score != nil,
	}
	if _, known := m.accepted.Load(traits); known {
		return nil
	}
	d := &dialogue{function: m.function, input: managerInput{News: &conversationUpdate{Messages: forPython(nil)}, Policy: &traits}}
	defer d.close()
	// The check has no context. The time limit of the call ends it.
	if _, err := d.next(context.Background()); err != nil {
		return fmt.Errorf("`check_policy` of the context manager %s: %w", m.path, err)
	}
	m.accepted.Store(traits, true)
	return nil
}

// mustInitialize reports whether the manager's `initialize` is still to be called in this rollout. It is called before
// the first turn, and not through [contexts.Abilities].Initialize, whose errors are never retried: a worker can die, and a
// service can be down.
func (m *manager) mustInitialize(rs *rollout.State) bool {
	return m.defined.Hooks.Initializes && branchdata.Get[memories](rs)[m] == nil
}

// initialize calls the manager's `initialize`, and returns the context data that the branch must keep.
func (v *managerCall) initialize(ctx context.Context) (map[string]any, error) {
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

// initializeAndCompact handles Compact before the first turn: it calls `initialize`, and then `compact` if that is due.
func (m *manager) initializeAndCompact(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
	data, err := m.newManagerCall(c).initialize(ctx)
	if err != nil {
		return contexts.Result{}, err
	}
	c.Rollout = withData(c.Rollout, data)
	unchanged := contexts.Result{Unchanged: true, Data: data}
	if c.Reason == contexts.ReasonThreshold && !m.ShouldCompact(c.Rollout, policy.Prompt{Tokens: c.Prompt}, c.Agent) {
		return unchanged, nil
	}
	res, err := m.newManagerCall(c).compact(ctx)
	if errors.Is(err, contexts.ErrDeclined) {
		return unchanged, nil
	}
	maps.Copy(data, res.Data)
	res.Data = data
	return res, err
}

// rehearseStart calls the manager's `initialize` in the check at the start, and returns the rollout with the resulting
// state.
func (m *manager) rehearseStart(ctx context.Context, rs rollout.State, a contexts.Agent) (rollout.State, error) {
	if !m.mustInitialize(&rs) {
		return rs, nil
	}
	v := m.newManagerCall(&contexts.Compaction{Seed: rs.Seed, Rollout: rs, Agent: a, Tools: a.Tools(rs)})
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
