package agent

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/turn/branchdata"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// planning is a manager that wants to plan notes of some tokens at its own position. Its Plan returns err.
type planning struct {
	once
	position, tokens int
	err              error
	// planned is the conversation that the plan makes.
	planned []rollout.Message
}

func (m planning) Abilities() contexts.Abilities {
	can := m.once.Abilities()
	can.ShouldPlan = m.shouldPlan
	can.Plan = m.plan
	can.Planner = m
	can.MaxNotesTokens = func(contexts.Agent) int { return m.tokens }
	return can
}

func (m planning) shouldPlan(s rollout.State, _ policy.Prompt, _ contexts.Agent) bool {
	return branchdata.Position(&s) == m.position
}

func (m planning) plan(context.Context, contexts.Compaction) (contexts.Plan, error) {
	return contexts.Plan{
		Ask: func(context.Context, contexts.Compaction) (contexts.Result, error) {
			return contexts.Result{Messages: m.planned}, nil
		},
		Fits: func(contexts.Compaction) bool { return true },
	}, m.err
}

// stepOf returns the first step of a rollout that may sample 1,000 ids, 100 in each reply.
func stepOf(t *testing.T, messages []rollout.Message, managers ...contexts.Manager) *step {
	list, err := contexts.Combine(managers...)
	require.NoError(t, err)
	a := newAgent(t, Config{Policy: scripted.New(echoing), Env: counting{tools: true}, Context: list, MaxSteps: 10, MaxTokens: 100, MaxRolloutTokens: 1000})
	return a.newStep(new(rollout.NewState(rollout.Task{}, messages, nil, nil)), ordinaryReply)
}

func TestTheFirstManagerThatCanPlanDoes(t *testing.T) {
	for name, first := range map[string]planning{"it declines": {err: contexts.ErrDeclined}, "its notes are too long": {tokens: 1000}} {
		st := stepOf(t, nil, first, planning{position: 1})
		require.NoError(t, st.planAhead(t.Context()))
		require.NotNil(t, st.currentPlan(), name)
		assert.Equal(t, 1, st.currentPlan().position, name)
	}
	down := errors.New("down")
	assert.ErrorIs(t, stepOf(t, nil, planning{err: down}).planAhead(t.Context()), down)
}

// replanning wraps a manager that plans, and changes its abilities.
type replanning struct {
	contexts.Manager
	change func(self contexts.Manager, can *contexts.Abilities)
}

func (m replanning) Abilities() contexts.Abilities {
	can := m.Manager.Abilities()
	m.change(m, &can)
	return can
}

func TestNoPlanPassesByAWrapper(t *testing.T) {
	assert.ErrorContains(t, managerFault(struct{ contexts.Manager }{planning{}}), "wraps agent.planning, whose Plan would not pass")
	assert.ErrorContains(t, managerFault(struct{ planning }{}), "wraps agent.planning, whose Plan would not pass")
	unnamed := replanning{planning{}, func(_ contexts.Manager, can *contexts.Abilities) { can.Planner = nil }}
	assert.ErrorContains(t, managerFault(unnamed), "and Planner too")

	withoutPlan := replanning{planning{}, func(_ contexts.Manager, can *contexts.Abilities) { can.Plan = nil }}
	assert.False(t, stepOf(t, nil, withoutPlan).agent.manager.plans)

	withOwnPlan := replanning{planning{}, func(self contexts.Manager, can *contexts.Abilities) { can.Planner = self }}
	for _, m := range []contexts.Manager{planning{}, &planning{}, withOwnPlan} {
		st := stepOf(t, nil, m)
		require.NoError(t, st.planAhead(t.Context()))
		assert.True(t, st.currentPlan().isWorthSending(st.state), "%T", m)
	}
}

func TestNoPlanIsMadeThatNoPromptCouldUse(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*step)
		plans  bool
	}{
		"two replies are left": {func(st *step) { st.steps.used = 9 }, true},
		"one reply is left":    {func(st *step) { st.steps.used = 10 }, false},
		"an answer is wanted":  {func(st *step) { st.wanted = finalAnswer }, false},
		"the ids are fixed":    {func(st *step) { st.exact = true }, false},
	} {
		st := stepOf(t, nil, planning{})
		st.finalAnswer = true
		c.change(st)
		require.NoError(t, st.planAhead(t.Context()))
		assert.Equal(t, c.plans, st.currentPlan() != nil, name)
	}
}

func TestAPlanIsDueWhileItsTokensAreLeft(t *testing.T) {
	for _, c := range []struct {
		left         int
		due, offered bool
	}{{900, false, true}, {420, true, true}, {300, false, false}} {
		st := stepOf(t, nil, planning{tokens: 300}, once{})
		require.NoError(t, st.planAhead(t.Context()))
		st.tokens.used = 1000 - c.left
		own, other := &st.agent.manager.compactors[0], &st.agent.manager.compactors[1]
		assert.Equal(t, c.due, st.planNeedsTokens(own), c)
		assert.False(t, st.planNeedsTokens(other), c)
		now := st.compaction(own, contexts.ReasonThreshold)
		st.offerPlan(own, now)
		assert.Equal(t, c.offered, now.Planned != nil, c)
	}
}

func TestOnlyTheRewritesSinceAPlanCanEndIt(t *testing.T) {
	rewrite := func(st *step, effect string) {
		st.state.ContextVersion++
		st.state.Rewrites = st.state.Rewrites.Append(rollout.Rewrite{Effect: effect})
	}
	st := stepOf(t, nil, planning{})
	rewrite(st, "summarised")
	require.NoError(t, st.planAhead(t.Context()))
	assert.NotNil(t, st.currentPlan())
	rewrite(st, maskedEffect)
	assert.NotNil(t, st.currentPlan())
	rewrite(st, "dropped")
	assert.Nil(t, st.currentPlan())
}

func TestAPlanKeepsMessagesAsTheyAreWhenItIsUsed(t *testing.T) {
	type messages = []rollout.Message
	task := rollout.User("task")
	notes := rollout.User("notes")
	later := rollout.User("later")
	result := rollout.Message{Role: rollout.RoleTool, ToolCallID: "1", Content: "long"}
	masked := rollout.Message{Role: rollout.RoleTool, ToolCallID: "1", Content: "gone", Masked: true}
	ofOtherCall, ofOtherRole := masked, masked
	ofOtherCall.ToolCallID = "2"
	ofOtherRole.Role = rollout.RoleUser
	for name, c := range map[string]struct{ planned, now, want messages }{
		"it keeps the last": {messages{notes, result}, messages{task, masked, later}, messages{notes, masked, later}},
		"it keeps none":     {messages{task, notes}, messages{task, masked}, messages{task, notes}},
		"it keeps all":      {messages{notes, task, result}, messages{task, masked}, messages{notes, task, masked}},
		"a message is gone": {messages{notes}, messages{task}, nil},
		"another call":      {messages{notes}, messages{task, ofOtherCall}, nil},
		"another role":      {messages{notes}, messages{task, ofOtherRole}, nil},
	} {
		st := stepOf(t, messages{task, result}, planning{planned: c.planned})
		require.NoError(t, st.planAhead(t.Context()))
		m := &st.agent.manager.compactors[0]
		now := st.compaction(m, contexts.ReasonThreshold)
		now.Messages = slices.Clip(c.now)
		st.offerPlan(m, now)
		require.Equal(t, c.want != nil, now.Planned != nil, name)
		if c.want != nil {
			res, err := now.Planned(t.Context())
			require.NoError(t, err)
			assert.Equal(t, c.want, res.Messages, name)
		}
	}
}

func TestPlannedNotesLeaveJustEnoughForAReply(t *testing.T) {
	for _, maxTokens := range []int{1, 100} {
		b := budget{tokens: allowance{limit: 1000}, maxTokens: maxTokens}
		most := 1000 - max(1, b.tokensForReply(b.tokens))
		assert.True(t, b.holdsNotes(most), maxTokens)
		assert.False(t, b.holdsNotes(most+1), maxTokens)
	}
}

func TestAPlanAsksWithItsOwnSeedsAndWithoutASession(t *testing.T) {
	st := stepOf(t, nil, planning{})
	st.state.Env = "session"
	*st.state = st.state.WithTurn(&rollout.Turn{})
	require.NoError(t, st.planAhead(t.Context()))
	p := st.currentPlan()
	var got contexts.Compaction
	p.Ask = func(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
		got = c
		return contexts.Result{}, nil
	}
	_, err := p.ask(t.Context(), st.agent, "3")
	require.NoError(t, err)
	assert.Equal(t, "3/planned", got.Rollout.Branch)
	assert.Nil(t, got.State)
	assert.Nil(t, got.Rollout.Env)
	assert.Len(t, slices.Collect(got.Agent.(*Agent).cfg.before), 1, "the request can continue the arrays of these turns")
}
