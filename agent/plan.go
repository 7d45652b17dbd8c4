package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/internal/account"
	"focus/internal/branchdata"
	"focus/internal/content"
	"focus/policy"
	"focus/rollout"
)

// This file lets a manager choose a fold before it is due. The plan is a value in the state, and its result depends
// only on the plan and on the branch that uses it. So it makes no difference when prefetch.go sends the request.
//
// No reply sees the notes before the fold is due. So they join the log only there, and are credited with what follows
// from there. A branch that forks between the plan and the fold samples its own notes.

// planner is a compactor that makes plans.
type planner interface {
	ShouldPlan(rollout.State, policy.Prompt, contexts.Agent) bool
	Plan(context.Context, contexts.Compaction) (contexts.Plan, error)
}

// plan is the fold that a rollout has chosen, and not yet made. It never changes.
type plan struct {
	contexts.Plan
	// position is that of its manager, and tokens is the limit of its notes.
	position, tokens int
	// from is what the manager has got, without the agent and the session.
	from contexts.Compaction
}

// planOf returns the plan of s. It is nil if there is none, or if the context has been rewritten since.
func planOf(s *rollout.State) *plan {
	p := branchdata.Get[*plan](s)
	if p == nil || p.from.Rollout.ContextVersion != s.ContextVersion {
		return nil
	}
	return p
}

// planAhead runs before each request for the task. It asks the managers for a plan if there is none, and has the
// request of the plan sent.
//
//go:noinline
func (st *step) planAhead(ctx context.Context) error {
	if !st.agent.manager.plans {
		return nil
	}
	// After a final answer, or after the last reply, nobody reads notes.
	mayFold := !st.wantsAnswer() && st.replies() > 1
	if mayFold && !st.exact && planOf(st.state) == nil {
		if err := st.makePlan(ctx); err != nil {
			return fmt.Errorf("plan a compaction of task %s, branch %q: %w", st.state.Task.ID, st.state.Branch, err)
		}
	}
	st.agent.prefetch.follow(st)
	return nil
}

// makePlan gives the state the plan of the first manager that has one.
func (st *step) makePlan(ctx context.Context) error {
	defer account.Begin(ctx, account.Methods).End()
	for _, m := range st.agent.manager.compactors {
		if m.planner == nil || !m.planner.ShouldPlan(branchdata.AtPosition(st.state, m.position), st.prompt, st.agent) {
			continue
		}
		tokens := m.maxNotes(st.agent)
		if !st.sparesNotes(tokens) {
			continue
		}
		st.setPlan(nil) // otherwise each plan would keep the stale one before it alive
		c := st.compaction(&m, contexts.ReasonThreshold)
		made, err := m.planner.Plan(ctx, *c)
		if errors.Is(err, contexts.ErrDeclined) {
			continue
		}
		if err != nil {
			return err
		}
		c.Agent, c.Asked = nil, nil
		c.State, c.Workspace = nil, nil
		c.Rollout.Env, c.Rollout.Workspace = nil, nil
		st.setPlan(&plan{Plan: made, position: m.position, tokens: tokens, from: *c})
		return nil
	}
	return nil
}

func (st *step) setPlan(p *plan) { *st.state = branchdata.With(st.state, p) }

// sparesNotes reports whether the rollout's tokens suffice for notes and the reply after them, even if the next reply
// is as long as it may be.
func (b *budget) sparesNotes(tokens int) bool { return b.holdsNotes(tokens + b.maxTokens) }

// holdsNotes reports whether the rollout's tokens suffice for notes and the reply after them.
func (b *budget) holdsNotes(tokens int) bool {
	return b.tokens.left()-tokens >= max(1, b.needOf(b.tokens))
}

// planNeedsTokens reports whether the next reply could use tokens that are reserved for the plan of m. The fold is then
// due, whatever its trigger says. That frees the tokens that the notes have not used, and cuts no reply.
func (st *step) planNeedsTokens(m *compactor) bool {
	p := planOf(st.state)
	return p != nil && p.position == m.position && st.holdsNotes(p.tokens) && !st.sparesNotes(p.tokens)
}

// offerPlan sets c.Planned if m has a plan that serves c. Either way the state loses the plan, so notes that prove
// unusable do not join the rollout a second time.
//
//go:noinline
func (st *step) offerPlan(m *compactor, c *contexts.Compaction) {
	p := planOf(st.state)
	if p == nil || p.position != m.position {
		return
	}
	st.setPlan(nil)
	a := st.agent
	// A manual compaction has its own instructions. And replies can have used the reserved tokens while no fold was possible.
	if c.Reason == contexts.ReasonManual || !st.holdsNotes(p.tokens) || !p.isContinuedBy(c.Messages) || !p.Fits(*c) {
		a.prefetch.cancel()
		return
	}
	own := p.compactionFor(a, st.state.Branch)
	since := c.Messages[len(p.from.Messages):]
	c.Planned = func(ctx context.Context) (contexts.Result, error) {
		res, err := a.prefetch.result(ctx, p, own)
		if err != nil {
			return contexts.Result{}, err
		}
		res.Messages = slices.Concat(res.Messages, since)
		return res, nil
	}
}

// isContinuedBy reports whether a conversation begins with that of the plan. A manager's RecordReply or Apply can have
// edited a message without a new context version, and the result of the plan would undo that.
func (p *plan) isContinuedBy(messages []rollout.Message) bool {
	n := len(p.from.Messages)
	return n <= len(messages) && slices.EqualFunc(messages[:n], p.from.Messages, content.Same)
}

// compactionFor returns the argument with which a branch asks for the notes.
func (p *plan) compactionFor(a *Agent, branch string) *contexts.Compaction {
	c := new(p.from)
	// The seeds come from this name. If siblings shared the notes of their parent's plan, they would depend on each other,
	// and the same tokens would be trained in each. The suffix is for another manager that has asked in the same step.
	c.Rollout.Branch = branch + "/planned"
	folding := new(*a)
	folding.cfg.before = c.Rollout.Backward()
	c.Agent = folding
	return c
}
