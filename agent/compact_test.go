package agent

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// keepLast is a context manager that keeps the first messages and the last one.
type keepLast struct {
	contexts.Base
	fail error
}

func (m keepLast) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	kept := append(append([]rollout.Message{}, c.Seed...), c.Messages[len(c.Messages)-1])
	return contexts.Result{Messages: kept, State: c.State}, m.fail
}

func TestCompactionCostsAStepAndStartsARegion(t *testing.T) {
	m := keepLast{Trigger: contexts.PromptTokens{Max: 230}}
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1), add(1), add(1), add(1), "four")), Context: m, MaxSteps: 6})
	s := playTask(t, a)
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, 4.0, reward(t, s), "the task state survives")
	require.Positive(t, s.Compactions)
	require.Equal(t, s.Compactions, s.ContextVersion)
	require.Equal(t, s.TurnsTaken()+s.Compactions, s.Steps())
	require.Len(t, rollout.Regions(s.Turns()), 1+s.Compactions)
}

// everyTime is a trigger of a user.
type everyTime struct{}

func (everyTime) Fires(contexts.TriggerInput) bool { return true }

func (everyTime) Abilities() contexts.TriggerAbilities { return contexts.TriggerAbilities{} }

func TestAPromptIsSentAlthoughTheTriggerFiresAgain(t *testing.T) {
	m := keepLast{Trigger: contexts.NewAnyOf(everyTime{})}
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1), "one")), Context: m}))
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, 2, s.Compactions, "one before each turn")
}

func TestRejectedFoldKeepsItsTurns(t *testing.T) {
	fold := rollout.NewTurn(rollout.NewTokens(1, 2), rollout.Completion{Tokens: []rollout.TokenID{3}})
	m := keepLast{Trigger: contexts.PromptTokens{Max: 230}}
	m.fail = &contexts.IncompleteError{Turns: []*rollout.Turn{fold}, Reasons: []string{"empty"}}
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1))), Context: m, MaxFoldFailures: 1}))
	require.Equal(t, rollout.StopFoldFailed, s.Reason())
	last := s.Last()
	require.Equal(t, rollout.TagFold, last.Tag)
	require.Nil(t, last.Transition)
	require.False(t, last.Accepted)
	require.Equal(t, rollout.TagTask, fold.Tag, "the turn of the fold must not change")
	require.Positive(t, reward(t, s))

	// A folded context that the chat template cannot render is no failure of the
	// infrastructure.
	m.fail = fmt.Errorf("prepare: %w", &policy.TemplateError{Err: errors.New("roles must alternate")})
	s = playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1))), Context: m}))
	require.Equal(t, rollout.StopRefused, s.Reason())
	require.Equal(t, rollout.FailureTask, s.Failure.Class)
	require.Positive(t, reward(t, s))

	m.fail = errors.New("disk")
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1))), Context: m})
	start, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	_, err = a.Run(t.Context(), start)
	require.ErrorIs(t, err, m.fail)
}

func TestDerive(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say("notes")), MaxTokens: 64})
	r, err := a.Derive(counting{}, contexts.Derivation{MaxSteps: 2, MaxTokens: 16})
	require.NoError(t, err)
	s, err := r.Run(t.Context(), rollout.NewState(rollout.Task{ID: "t"}, []rollout.Message{rollout.User("sum up")}, 0, nil))
	require.NoError(t, err)
	require.Equal(t, rollout.TagFold, s.Last().Tag)
	require.Equal(t, 16, s.Last().Sampling.MaxTokens)

	_, err = a.Derive(counting{}, contexts.Derivation{Context: keepLast{Base: contexts.Base{Trigger: contexts.PromptTokens{}}}})
	require.ErrorContains(t, err, "cannot compact its context")
}

// Forked rollouts have their own state and their own seeds.
func TestForkedRolloutsAreIndependent(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1), add(10), add(100), "x", "x")), Env: env.Env(counting{tools: true})})
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	root, err := a.Step(t.Context(), s)
	require.NoError(t, err)
	left, err := root.Fork("0.0")
	require.NoError(t, err)
	right, err := root.Fork("0.1")
	require.NoError(t, err)
	left, err = a.Step(t.Context(), left)
	require.NoError(t, err)
	right, err = a.Step(t.Context(), right)
	require.NoError(t, err)
	require.Equal(t, 11, left.Env)
	require.Equal(t, 101, right.Env)
	require.Equal(t, 1, root.Env)
	require.NotEqual(t, left.Last().Sampling.Seed, right.Last().Sampling.Seed)
	edge, err := right.Edge(root)
	require.NoError(t, err)
	require.Len(t, edge, 1)
}

// asking is keepLast that records the reasons, and that can also compact when
// the window is full.
type asking struct {
	keepLast
	overflow bool
	asked    *[]contexts.Reason
}

func (m asking) Abilities() contexts.Abilities {
	can := m.keepLast.Abilities()
	can.WhenFull, can.WhenTight = m.overflow, m.overflow
	return can
}

func (m asking) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	*m.asked = append(*m.asked, c.Reason)
	return m.keepLast.Compact(ctx, c)
}

func TestAFullWindowIsCompactedOnce(t *testing.T) {
	for _, tc := range []struct {
		name        string
		overflow    bool
		fail        error
		window      int
		steps       int
		want        rollout.StopReason
		compactions int
	}{
		{"compacts, and repeats the request", true, nil, 270, 8, rollout.StopAnswered, 1},
		{"on the final-answer turn", true, nil, 300, 2, rollout.StopAnswered, 1},
		{"compacting does not help the final-answer turn", true, nil, 250, 2, rollout.StopFoldStuck, 1},
		{"a manager that does not support it", false, nil, 270, 8, rollout.StopContextFull, 0},
		{"declined", true, contexts.ErrDeclined, 270, 8, rollout.StopContextFull, 0},
		{"declined on the final-answer turn", true, contexts.ErrDeclined, 300, 2, rollout.StopContextFull, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var asked []contexts.Reason
			m := asking{keepLast{fail: tc.fail}, tc.overflow, &asked}
			pol := scripted.NewWindow(scripted.Say(add(1), add(1), "two"), tc.window)
			s := playTask(t, newAgent(t, Config{Policy: pol, Context: m, MaxSteps: tc.steps}))
			require.Equal(t, tc.want, s.Reason())
			require.Equal(t, tc.compactions, s.Compactions)
			require.Equal(t, tc.overflow, len(asked) > 0)
			for _, why := range asked {
				require.Equal(t, contexts.ReasonOverflow, why)
			}
		})
	}
}

// The turns of a derived agent have another tag, but they count as its steps.
func TestADerivedAgentRunsOutOfSteps(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1)))})
	r, err := a.Derive(counting{tools: true}, contexts.Derivation{MaxSteps: 3, FinalInstruction: "Stop."})
	require.NoError(t, err)
	s, err := r.Run(t.Context(), rollout.NewState(rollout.Task{ID: "t"}, []rollout.Message{rollout.User("sum up")}, 0, nil))
	require.NoError(t, err)
	require.Equal(t, 4, s.Len(), "three steps and the final-answer turn")
	require.Contains(t, s.Messages.AppendTo(nil), rollout.User("Stop."))
}
