package replies_test

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/internal/resume/replies"
	"focus/rollout"
)

func noted(word string) rollout.Action {
	b, _ := json.Marshal(map[string]string{"word": word})
	return rollout.Calls{Calls: []rollout.ToolCall{{ID: "c", Name: "note", Arguments: b}}}
}

// life is one life of a run with an environment.
type life struct {
	*replies.Log
	env env.Env
}

func live(t *testing.T, dir string, e env.Env, others ...string) life {
	log, err := replies.Open(dir, replies.Header{}, others...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = log.Close() })
	return life{log, e}
}

// expand returns the environment with the log of a branch. parent is empty at the start of the task.
func (l life) expand(t *testing.T, branch, parent string) (env.Env, *replies.Steps) {
	answers := l.Answers(t.Context(), "task", branch)
	if parent == "" {
		answers.RecordSteps(branch)
	} else {
		answers.RecordStepsAfter(branch, parent, 1)
	}
	return env.WithLog(l.env, answers), answers.Steps()
}

// play plays a rollout and returns the last transition.
func (l life) play(t *testing.T, branch string, script ...rollout.Action) (*rollout.Transition, *replies.Steps, error) {
	ctx := t.Context()
	e, steps := l.expand(t, branch, "")
	start, err := e.Reset(ctx, rollout.Task{ID: "task"})
	if err != nil {
		return nil, steps, err
	}
	defer func() { require.NoError(t, start.Session.Close()) }()
	s := start.Session
	var tr *rollout.Transition
	for _, a := range script {
		if s, tr, err = e.Step(ctx, s, a); err != nil {
			return nil, steps, err
		}
	}
	return tr, steps, nil
}

func TestAFinishedRolloutIsPlayedOnce(t *testing.T) {
	dir := t.TempDir()
	script := []rollout.Action{noted("a"), noted("b"), rollout.Text{Content: "done"}}
	var e envtest.Sessions
	first := live(t, dir, &e)
	want, steps, err := first.play(t, "0", script...)
	require.NoError(t, err)
	steps.Finish()
	_, _, err = first.play(t, "1", script[:2]...) // not finished
	require.NoError(t, err)
	// The process is killed: the log is not closed.

	second := live(t, dir, &e)
	got, steps, err := second.play(t, "0", script...)
	require.NoError(t, err)
	steps.Finish()
	require.Equal(t, want, got)
	made, _ := e.Count()
	require.Equal(t, 2, made, "the log answers")
	_, _, err = second.play(t, "1", script...)
	require.NoError(t, err)
	made, _ = e.Count()
	require.Equal(t, 3, made, "an unfinished rollout is played again")
	require.NoError(t, second.Close())

	third := live(t, dir, &e)
	_, _, err = third.play(t, "0", noted("a"), noted("other"))
	var again interface{ Innocent() bool }
	require.True(t, errors.As(err, &again) && again.Innocent(), "another action: %v", err)
	got, _, err = third.play(t, "0", noted("a"), noted("other"))
	require.NoError(t, err, "the second time the environment plays")
	require.Equal(t, "a other", got.Observations[0].Content)
}

// Another run can have another environment, so its steps are used only on request.
func TestStepsOfAnotherRun(t *testing.T) {
	old := t.TempDir()
	var e envtest.Sessions
	first := live(t, old, &e)
	_, steps, err := first.play(t, "0", rollout.Text{})
	require.NoError(t, err)
	steps.Finish()
	require.NoError(t, first.Close())
	for made, same := range map[int]bool{0: true, 1: false} {
		var e envtest.Sessions
		l := live(t, t.TempDir(), &e, old)
		l.SameEnv = same
		_, _, err := l.play(t, "0", rollout.Text{})
		require.NoError(t, err)
		n, _ := e.Count()
		require.Equal(t, made, n, "same environment: %v", same)
	}
}

// The counters, the score and the exact arguments of calls come back.
func TestStepsKeepWhatMatters(t *testing.T) {
	dir := t.TempDir()
	call := rollout.ToolCall{Name: "f", Arguments: json.RawMessage(`{ "a":  "<" }`)}
	e := counted{message: rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}}
	for _, e := range []env.Env{e, counted{}} {
		l := live(t, dir, e)
		ctx := t.Context()
		e, steps := l.expand(t, "0", "")
		start, err := e.Reset(ctx, rollout.Task{})
		require.NoError(t, err)
		require.Equal(t, []rollout.ToolCall{call}, start.Messages[0].ToolCalls)
		left, ok := start.Session.State.(env.Counters).Counter(env.CallsRemaining)
		require.True(t, ok)
		require.Equal(t, 3, left)
		score, err := e.Abilities().Score(ctx, start.Session)
		require.NoError(t, err)
		require.Zero(t, *score)
		steps.Finish()
		require.NoError(t, l.Close())
	}
}

// counted has a call budget, and a score if it has a message.
type counted struct {
	env.Env
	message rollout.Message
}

func (c counted) Reset(context.Context, rollout.Task) (env.Start, error) {
	return env.Start{Session: env.Session{State: env.NewRoundBudget(3)}, Messages: []rollout.Message{c.message}}, nil
}

func (c counted) Abilities() env.Abilities {
	return env.Abilities{Score: func(context.Context, env.Session) (*float64, error) {
		if c.message.Role == "" {
			return nil, errors.New("asked again")
		}
		return new(float64), nil
	}}
}

// A search that decides otherwise can give a branch's name to one from another checkpoint of the same parent.
func TestStepsBelongToTheirCheckpoint(t *testing.T) {
	l := live(t, t.TempDir(), &envtest.Sessions{})
	_, parent, err := l.play(t, "0", noted("a"), noted("b"))
	require.NoError(t, err)
	parent.Finish()
	var asked []int
	for _, turns := range []int{1, 1, 2} {
		steps := l.Answers(t.Context(), "task", "1").RecordStepsAfter("1", "0", turns)
		_, err := steps.Answer(t.Context(), "step", noted("c"), func() (replies.Step, error) {
			asked = append(asked, turns)
			return replies.Step{Transition: &rollout.Transition{}}, nil
		})
		require.NoError(t, err)
		steps.Finish()
	}
	require.Equal(t, []int{1, 2}, asked)
}
