package agent

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// solvedInFour returns a rollout with three calls and an answer. Its reward is 6.
func solvedInFour(t *testing.T) rollout.State {
	t.Helper()
	return playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1), add(2), add(3), "six"))}))
}

// foldingWith is a manager that compacts with a function.
type foldingWith struct {
	contexts.Base
	fold func(context.Context, *contexts.Compaction) (contexts.Result, error)
}

func (m foldingWith) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	return m.fold(ctx, &c)
}

func TestOnlyAFullWindowForcesAFoldAmongGivenTurns(t *testing.T) {
	played := solvedInFour(t)
	thirdPrompt := slices.Collect(played.Turns())[2].PrefixLen
	var reasons []contexts.Reason
	m := foldingWith{contexts.Base{Trigger: contexts.Turns{Every: 99}}, func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		if c.Rollout.TurnsTaken() == 2 {
			reasons = append(reasons, c.Reason)
		}
		return contexts.Result{Messages: c.Seed, State: c.State}, nil
	}}
	follow := func(window int) rollout.State {
		reasons = nil
		a := newAgent(t, Config{Policy: scripted.NewWindow(nil, window), Context: m})
		start, _, err := a.Follow(t.Context(), solvedBy(played, 3), "given")
		require.NoError(t, err)
		return start
	}
	require.Len(t, follow(thirdPrompt).Given, 3)
	require.Equal(t, []contexts.Reason{contexts.ReasonOverflow}, reasons)

	require.Len(t, follow(thirdPrompt+1).Given, 1, "the third turn does not fit, so the start is at the second")
	require.Empty(t, reasons, "a policy accepts a prompt that leaves one token")
}

func TestNotesWithAPictureTokenAreTriedAgainAmongGivenTurns(t *testing.T) {
	model := scripted.New(scripted.Say("I saw ~", "good"))
	a := newAgent(t, Config{
		Policy:  lacking{model, func(can *policy.Abilities) { can.PictureIDs = scripted.Encode("~") }},
		Context: summarizing(t, contexts.Turns{Every: 2}, 100),
	})
	start, _, err := a.Follow(t.Context(), solvedBy(solvedInFour(t), 3), "given")
	require.NoError(t, err)
	require.Len(t, start.Given, 3)
	require.EqualValues(t, 2, model.Calls())
}

// A further attempt would hide that the first one has changed the session.
func TestAFailedFoldThatHasActedIsNotTriedAgain(t *testing.T) {
	attempts := 0
	m := foldingWith{contexts.Base{Trigger: contexts.Turns{Every: 2}}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		attempts++
		if attempts > 1 {
			return contexts.Result{Messages: c.Seed, State: c.State}, nil
		}
		q := contexts.Question{Messages: []rollout.Message{rollout.User("Add ten.")}, Acts: true}
		turn, err := c.AskOne(ctx, q)
		require.NoError(t, err)
		_, err = c.Act(ctx, turn)
		require.NoError(t, err)
		return contexts.Result{}, &contexts.IncompleteError{Reasons: []string{"no notes"}}
	}}
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(add(10))), Context: m})
	_, _, err := a.Follow(t.Context(), solvedBy(solvedInFour(t), 3), "given")
	require.Equal(t, &UnreproducedError{Turn: 2, Reason: cannotBeGiven}, err)
	require.Equal(t, 1, attempts)
}

// neverScored fails a test if it is asked about a rollout that has ended without an answer.
type neverScored struct {
	counting
	t *testing.T
}

func (e neverScored) Abilities() env.Abilities {
	can := e.counting.Abilities()
	can.Metrics = func(context.Context, env.Session) rollout.Metrics {
		e.t.Error("the environment was asked for metrics")
		return nil
	}
	can.ScoreFailure = func(context.Context, env.Session) *rollout.Failure {
		e.t.Error("the environment was asked for a failure")
		return nil
	}
	return can
}

func TestTheEnvironmentLearnsNothingOfAFailedFoldAmongGivenTurns(t *testing.T) {
	a := newAgent(t, Config{
		Policy: scripted.New(nil), Env: neverScored{counting{tools: true}, t},
		Context: failsAfterNotes{Base: contexts.Base{Trigger: contexts.Turns{Every: 2}}},
	})
	start, end, err := a.Follow(t.Context(), solvedBy(solvedInFour(t), 3), "given")
	require.NoError(t, err)
	require.Len(t, start.Given, 2)
	require.Equal(t, 6.0, reward(t, end))
}
