package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/internal/host/account"
	"focus/internal/turn/branchdata"
	"focus/internal/turn/content"
	"focus/rollout"
)

// This file lets a manager choose a fold before it is due. The plan is a value in the state, and its result depends
// only on the plan and on the branch that uses it. So it makes no difference when prefetch.go sends the request.
//
// No reply sees the notes before the fold is due. So they join the log only there, and are credited with what follows
// from there. A branch that forks between the plan and the fold samples its own notes.

// plan is a fold that a context manager has chosen ahead of time, and that the rollout has not yet made.
// It never changes.
type plan struct {
	contexts.Plan
	// position is the place of the planning manager in its list, and tokens is the limit of the planned notes.
	position, tokens int
	// from is the input that the manager had when it made the plan, without the agent and the session.
	from contexts.Compaction
	// replacesLost says that a rewrite has ended the previous plan.
	replacesLost bool
	// waits says that the notes are asked for only when Compact wants them, because a wrapper may hide a part of from.
	waits bool
}

// maskedEffect is the [rollout.Rewrite].Effect of a manager that only puts placeholders in the place of observations.
const maskedEffect = "masked"

// currentPlan returns the fold that is planned for the rollout, or nil.
//
// A plan outlasts masking, which moves no message, and removes only what the model has read. It also outlasts a change
// of tools. Any other rewrite ends the plan, because it may have removed something that the notes must not have.
func (st *step) currentPlan() *plan {
	s := st.state
	p := branchdata.Get[*plan](s)
	if p == nil || p.from.Rollout.ContextVersion == s.ContextVersion {
		return p
	}
	maskings := 0
	for i := p.from.Rollout.Rewrites.Len(); i < s.Rewrites.Len() && s.Rewrites.At(i).Effect == maskedEffect; i++ {
		maskings++
	}
	toolChanges := s.ToolChanges - p.from.Rollout.ToolChanges
	if p.from.Rollout.ContextVersion+maskings+toolChanges != s.ContextVersion {
		return nil
	}
	return p
}

// isWorthSending reports whether the request for the notes should start in the background now. A manager that rewrites
// before each reply ends each plan. So after a plan was lost, the next one must first outlast a reply.
func (p *plan) isWorthSending(s *rollout.State) bool {
	return !p.waits && (!p.replacesLost || s.TurnsTaken() > p.from.Rollout.TurnsTaken())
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
	if mayFold && !st.exact && st.currentPlan() == nil {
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
		if m.can.Plan == nil || !m.can.ShouldPlan(branchdata.AtPosition(st.state, m.position), st.prompt, st.agent) {
			continue
		}
		tokens := m.can.MaxNotesTokens(st.agent)
		if !st.sparesNotes(tokens) {
			continue
		}
		// A plan keeps the state from which it was made. So the stale plan is removed first, or each plan would keep
		// all earlier ones in memory.
		replacesLost := branchdata.Get[*plan](st.state) != nil
		st.setPlan(nil)
		c := st.compaction(&m, contexts.ReasonThreshold)
		made, err := m.can.Plan(ctx, *c)
		if errors.Is(err, contexts.ErrDeclined) {
			continue
		}
		if err != nil {
			return err
		}
		c.Agent, c.Asked = nil, nil
		c.State, c.Workspace = nil, nil
		c.Rollout.Env, c.Rollout.Workspace = nil, nil
		st.setPlan(&plan{Plan: made, position: m.position, tokens: tokens, from: *c, replacesLost: replacesLost, waits: m.wrapsPlanner})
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
	p := st.currentPlan()
	return p != nil && p.position == m.position && st.holdsNotes(p.tokens) && !st.sparesNotes(p.tokens)
}

// offerPlan offers a context manager the result of its planned fold, in [contexts.Compaction].Planned, if the plan
// still fits. Either way the state loses the plan, so notes that prove unusable do not join the rollout a second time.
//
//go:noinline
func (st *step) offerPlan(m *compactor, c *contexts.Compaction) {
	p := st.currentPlan()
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
	branch, asked := st.state.Branch, c.Asked
	now := c.Messages
	c.Planned = func(ctx context.Context) (contexts.Result, error) {
		res, err := a.prefetch.result(ctx, p, a, branch)
		// The manager reads the notes now, so they join the rollout whatever it makes of them.
		asked.Record(res.Turns...)
		if err != nil {
			return contexts.Result{}, err
		}
		// The messages that the plan keeps are taken as they are now, so that a masked result does not come back.
		kept := commonEnd(res.Messages, p.from.Messages)
		res.Messages = slices.Concat(res.Messages[:len(res.Messages)-kept], now[len(p.from.Messages)-kept:])
		return res, nil
	}
}

// commonEnd counts the last messages that two conversations have in common.
func commonEnd(a, b []rollout.Message) int {
	n := 0
	for n < min(len(a), len(b)) && content.Same(a[len(a)-1-n], b[len(b)-1-n]) {
		n++
	}
	return n
}

// isContinuedBy reports whether a conversation begins with the messages from which the plan was made, masked or
// not. A manager's RecordReply or Apply can have edited a message without a new context version, and the notes would
// have the old text.
func (p *plan) isContinuedBy(messages []rollout.Message) bool {
	n := len(p.from.Messages)
	return n <= len(messages) && slices.EqualFunc(messages[:n], p.from.Messages, func(now, then rollout.Message) bool {
		return content.Same(now, then) || now.Masked && now.Role == then.Role && now.ToolCallID == then.ToolCallID
	})
}

// ask asks the policy for the planned notes of a branch. The result has each turn that was sampled for them, also if a
// wrapper of [contexts.Plan].Ask has left it out, and also with an error.
func (p *plan) ask(ctx context.Context, a *Agent, branch string) (contexts.Result, error) {
	c := p.from
	// Each branch samples its own notes, with seeds that come from its name. If siblings shared the notes of their
	// parent's plan, they would depend on each other, and the same tokens would be trained in each. The suffix keeps
	// these seeds apart from the seeds of another manager that asks in the same step.
	c.Rollout.Branch = branch + "/planned"
	// The record is not c.Asked. With that, the seed of a question would depend on whether it runs in the background.
	record := &contexts.Asked{}
	c.Rollout = branchdata.With(&c.Rollout, record)
	folding := a.recordingIn(record)
	folding.cfg.before = c.Rollout.Backward()
	c.Agent = folding
	res, err := p.Ask(ctx, c)
	record.Close()
	if unusable, ok := errors.AsType[*contexts.IncompleteError](err); ok {
		res.Turns = unusable.Turns
	}
	res.Turns = withOthers(record, res.Turns)
	return res, err
}
