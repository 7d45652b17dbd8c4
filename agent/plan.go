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

// planner is a context manager that chooses a fold before it is due, so that the notes can be written in
// the background.
type planner interface {
	ShouldPlan(rollout.State, policy.Prompt, contexts.Agent) bool
	Plan(context.Context, contexts.Compaction) (contexts.Plan, error)
}

// plan is a fold that a context manager has chosen ahead of time, and that the rollout has not yet made.
// It never changes.
type plan struct {
	contexts.Plan
	// position is the place of the planning manager in its list, and tokens is the limit of the planned notes.
	position, tokens int
	// from is the input that the manager had when it made the plan, without the agent and the session.
	from contexts.Compaction
}

// planOf returns the fold that is planned for a rollout. It is nil if there is none, or if the context has been
// rewritten since.
func planOf(s *rollout.State) *plan {
	p := branchdata.Get[*plan](s)
	if p == nil || p.from.Rollout.ContextVersion != s.ContextVersion {
		return nil
	}
	return p
}

// planAhead runs before each request for the task. It asks the context managers to plan a fold if none is planned, and
// starts the request for the planned notes in the background.
//
//go:noinline
func (st *step) planAhead(ctx context.Context) error {
	if !st.agent.manager.plans {
		return nil
	}
	// No fold is planned before the final answer or the last reply, because no later prompt would have its notes.
	mayFold := !st.wantsAnswer() && st.replies() > 1
	if mayFold && !st.exact && planOf(st.state) == nil {
		if err := st.makePlan(ctx); err != nil {
			return fmt.Errorf("plan a compaction of task %s, branch %q: %w", st.state.Task.ID, st.state.Branch, err)
		}
	}
	st.agent.prefetch.follow(st)
	return nil
}

// makePlan asks the context managers in order to plan a fold, and stores the first plan in the rollout's state.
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
		// A plan keeps the state from which it was made. So the stale plan is removed first, or each plan would keep
		// all earlier ones in memory.
		st.setPlan(nil)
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

// sparesNotes reports whether the rollout has enough tokens for the next reply at its full length, then notes of the
// given length, and a reply after them.
func (b *budget) sparesNotes(tokens int) bool { return b.holdsNotes(tokens + b.maxTokens) }

// holdsNotes reports whether the rollout has enough tokens for notes of the given length and a reply after them.
func (b *budget) holdsNotes(tokens int) bool {
	return b.tokens.left()-tokens >= max(1, b.tokensForReply(b.tokens))
}

// planNeedsTokens reports whether the next reply could use tokens that are reserved for a manager's planned notes. The
// fold is then due, whatever its trigger says. That frees the tokens that the notes have not used, and cuts no reply.
func (st *step) planNeedsTokens(m *compactor) bool {
	p := planOf(st.state)
	return p != nil && p.position == m.position && st.holdsNotes(p.tokens) && !st.sparesNotes(p.tokens)
}

// offerPlan offers a context manager the result of its planned fold, in [contexts.Compaction].Planned, if the plan
// still fits. Either way the state loses the plan, so notes that prove unusable do not join the rollout a second time.
//
//go:noinline
func (st *step) offerPlan(m *compactor, c *contexts.Compaction) {
	p := planOf(st.state)
	if p == nil || p.position != m.position {
		return
	}
	st.setPlan(nil)
	a := st.agent
	// The plan is dropped for a manual compaction, which has its own instructions. It is also dropped if replies have
	// used its reserved tokens while no fold was possible, or if it does not fit the conversation any more.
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

// isContinuedBy reports whether a conversation begins with the messages from which the plan was made. A
// manager's RecordReply or Apply can have edited a message without a new context version, and the result
// of the plan would undo that.
func (p *plan) isContinuedBy(messages []rollout.Message) bool {
	n := len(p.from.Messages)
	return n <= len(messages) && slices.EqualFunc(messages[:n], p.from.Messages, content.Same)
}

// compactionFor returns the input with which a branch asks the policy for the planned notes.
func (p *plan) compactionFor(a *Agent, branch string) *contexts.Compaction {
	c := new(p.from)
	// Each branch samples its own notes, with seeds that come from its name. If siblings shared the notes of their
	// parent's plan, they would depend on each other, and the same tokens would be trained in each. The suffix keeps
	// these seeds apart from the seeds of another manager that asks in the same step.
	c.Rollout.Branch = branch + "/planned"
	folding := new(*a)
	folding.cfg.before = c.Rollout.Backward()
	c.Agent = folding
	return c
}
