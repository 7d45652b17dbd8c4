package envtest

import (
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/rollout"
)

// Case is a task with the actions of one whole episode.
type Case struct {
	Task   rollout.Task
	Script []rollout.Action
}

// view is the part of a transition that must be equal when a step is repeated.
// It leaves out the detail of a failure, which may contain memory addresses.
type view struct {
	Observations    []rollout.Message
	Tools           []rollout.ToolSchema
	Reward, Outcome *float64
	Done            bool
	Stop            rollout.StopReason
	ToolCalls       int
	Class           rollout.FailureClass
	Cause           string
}

func viewOf(tr *rollout.Transition) view {
	v := view{
		Observations: tr.Observations, Tools: tr.Tools, Reward: tr.Reward, Outcome: tr.Outcome,
		Done: tr.Done, Stop: tr.Stop, ToolCalls: tr.ToolCalls,
	}
	if tr.Failure != nil {
		v.Class, v.Cause = tr.Failure.Class, tr.Failure.Cause
	}
	return v
}

func reset(t *testing.T, e env.Env, task rollout.Task) env.Start {
	t.Helper()
	start, err := e.Reset(t.Context(), task)
	require.NoError(t, err, "reset task %s", task.ID)
	closeAfter(t, start.Session)
	return start
}

// closeAfter closes a session once, at the end of the test.
func closeAfter(t *testing.T, s env.Session) {
	t.Cleanup(func() { require.NoError(t, s.Close()) })
}

// step applies an action and checks the transition.
func step(t *testing.T, e env.Env, s env.Session, a rollout.Action) (env.Session, *rollout.Transition) {
	t.Helper()
	next, tr, err := e.Step(t.Context(), s, a)
	require.NoError(t, err, "step %#v", a)
	checkTransition(t, a, tr)
	return next, tr
}

// checkTransition checks what must be true of every transition.
func checkTransition(t *testing.T, a rollout.Action, tr *rollout.Transition) {
	t.Helper()
	require.NotNil(t, tr, "transition of %#v", a)
	require.Equal(t, a, tr.Action)
	for _, o := range tr.Observations {
		require.True(t, utf8.ValidString(o.Content), "observation %q of %#v is not valid UTF-8", o.Content, a)
	}
	if tr.Failure != nil {
		require.NotEmpty(t, tr.Failure.Cause, "failure of %#v without a cause", a)
		require.NotEqual(t, rollout.FailureInfrastructure, tr.Failure.Class, "an infrastructure failure is an error, not a transition: %#v", a)
	}
	if tr.Done {
		require.NotEmpty(t, tr.Stop.Sentence(), "stop reason %q of %#v is unknown", tr.Stop, a)
		require.True(t, tr.Stop.Scored(), "a transition cannot end with %q", tr.Stop)
	}
}

// play applies a script. It returns all sessions, the first one included, and
// what the transitions had.
func play(t *testing.T, e env.Env, s env.Session, script []rollout.Action) ([]env.Session, []view) {
	t.Helper()
	sessions, views := []env.Session{s}, []view{}
	for i, a := range script {
		var tr *rollout.Transition
		s, tr = step(t, e, s, a)
		require.Equal(t, i == len(script)-1, tr.Done, "action %d of %d: done", i+1, len(script))
		sessions, views = append(sessions, s), append(views, viewOf(tr))
	}
	return sessions, views
}

// forked returns a branch of a session.
func forked(t *testing.T, e env.Env, s env.Session) env.Session {
	t.Helper()
	if fork := e.Abilities().Fork; fork != nil && !immutable(e) {
		s, err := fork(t.Context(), s)
		require.NoError(t, err, "fork")
		closeAfter(t, s)
		return s
	}
	if s.Workspace != nil {
		ws, err := s.Workspace.Fork()
		require.NoError(t, err, "fork workspace")
		closeAfter(t, env.Session{Workspace: ws})
		s.Workspace = ws
	}
	return s
}

// immutable reports whether a state can be stepped twice because it is a value.
func immutable(e env.Env) bool { return e.Abilities().Immutable }

// branchable reports whether a session can be continued twice.
func branchable(e env.Env) bool { return immutable(e) || e.Abilities().Branching() == env.ByFork }

// newSessions returns a function that gives a session at the task's start. If
// steps leave states unchanged, it is always the same session, because opening
// one may be slow.
func newSessions(t *testing.T, e env.Env, task rollout.Task) func() env.Session {
	if !immutable(e) {
		return func() env.Session { return reset(t, e, task).Session }
	}
	s := reset(t, e, task).Session
	return func() env.Session { return s }
}
