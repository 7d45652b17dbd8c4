package envtest

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/rollout"
)

// Run checks an environment. It calls newEnv once for each part of the suite and
// each case.
func Run(t *testing.T, newEnv func(*testing.T) env.Env, cases ...Case) {
	t.Helper()
	require.NotEmpty(t, cases, "the suite needs a case")
	parts := []struct {
		name  string
		check func(*testing.T, env.Env, Case)
	}{
		{"the same task gives an equal session", checkReset},
		{"the same actions give the same result", checkReplay},
		{"a step does not change its input state", checkPure},
		{"forks do not see each other", checkForks},
		{"rollouts branch as the abilities say", checkBranching},
		{"finish ends the episode", checkFinish},
		{"no step after the end", checkEnd},
		{"bad actions are not errors", checkHostile},
		{"tools have a name and a schema", checkTools},
		{"a tool that is not offered does not run", checkNotOffered},
		{"a cancelled context is an error", checkCancelled},
		{"a finished rollout is played once", checkOnce},
		{"counters are values", checkCounters},
		{"rollouts run concurrently", checkConcurrent},
	}
	for _, p := range parts {
		t.Run(p.name, func(t *testing.T) {
			for _, c := range cases {
				p.check(t, opened(t, newEnv), c)
			}
		})
	}
}

func opened(t *testing.T, newEnv func(*testing.T) env.Env) env.Env {
	e := newEnv(t)
	if shut := e.Abilities().Close; shut != nil {
		t.Cleanup(func() { require.NoError(t, shut()) })
	}
	return e
}

func checkReset(t *testing.T, e env.Env, c Case) {
	a, b := reset(t, e, c.Task), reset(t, e, c.Task)
	require.NotEmpty(t, a.Messages, "seed conversation of task %s", c.Task.ID)
	require.Equal(t, a.Messages, b.Messages)
	require.Equal(t, a.Tools, b.Tools)
	require.Equal(t, contentOf(t, e, a.Session), contentOf(t, e, b.Session))
}

func checkReplay(t *testing.T, e env.Env, c Case) {
	_, first := play(t, e, reset(t, e, c.Task).Session, c.Script)
	_, second := play(t, e, reset(t, e, c.Task).Session, c.Script)
	require.Equal(t, first, second)
}

func checkPure(t *testing.T, e env.Env, c Case) {
	twin := func() any { return reset(t, e, c.Task).Session.State }
	fresh := twin()
	if !immutable(e) || !reflect.DeepEqual(fresh, twin()) {
		t.Skip("its states cannot be compared")
	}
	start := reset(t, e, c.Task).Session
	sessions, views := play(t, e, forked(t, e, start), c.Script)
	require.Equal(t, fresh, start.State, "a later step changed the first state")
	// A step from an earlier state must give the same result as before.
	s := reset(t, e, c.Task).Session
	for i, a := range c.Script {
		again, tr := step(t, e, env.Session{State: sessions[i].State, Workspace: s.Workspace}, a)
		require.Equal(t, views[i], viewOf(tr), "action %d from an earlier state", i+1)
		require.Equal(t, sessions[i+1].State, again.State, "state after action %d", i+1)
		s = again
	}
}

func checkForks(t *testing.T, e env.Env, c Case) {
	if !branchable(e) {
		t.Skip("its rollouts cannot branch")
	}
	for i := range c.Script {
		s := reset(t, e, c.Task).Session
		for _, a := range c.Script[:i] {
			s, _ = step(t, e, s, a)
		}
		before := contentOf(t, e, s)
		_, views := play(t, e, forked(t, e, s), c.Script[i:])
		require.Equal(t, before, contentOf(t, e, s), "a fork after %d actions changed the original", i)
		_, again := play(t, e, s, c.Script[i:])
		require.Equal(t, views, again, "the branches after %d actions differ", i)
	}
}

func checkEnd(t *testing.T, e env.Env, c Case) {
	sessions, _ := play(t, e, reset(t, e, c.Task).Session, c.Script)
	last := c.Script[len(c.Script)-1]
	_, _, err := e.Step(t.Context(), sessions[len(sessions)-1], last)
	require.Error(t, err, "a step after the end must be an error")
}

func checkCancelled(t *testing.T, e env.Env, c Case) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := e.Reset(ctx, c.Task)
	require.ErrorIs(t, err, context.Canceled, "reset")
	s := reset(t, e, c.Task).Session
	_, tr, err := e.Step(ctx, s, c.Script[0])
	require.ErrorIs(t, err, context.Canceled, "step")
	require.Nil(t, tr, "an error comes without a transition")
	_, _, err = e.Finish(ctx, s, rollout.Text{})
	require.ErrorIs(t, err, context.Canceled, "finish")
	play(t, e, s, c.Script) // a cancelled call changes nothing
}

// contentOf returns what a session holds, as far as it can be compared. It is nil if the
// session is kept elsewhere.
func contentOf(t *testing.T, e env.Env, s env.Session) any {
	t.Helper()
	if !immutable(e) {
		return nil
	}
	state, err := json.Marshal(s.State)
	require.NoError(t, err, "write the state as JSON")
	store, ok := s.Workspace.(env.Store)
	if !ok {
		return string(state)
	}
	return []any{string(state), contents(t, store)}
}

func checkCounters(t *testing.T, e env.Env, c Case) {
	s := reset(t, e, c.Task).Session
	counters, ok := s.State.(env.Counters)
	if !ok {
		t.Skip("its states have no counters")
	}
	most, ok := counters.Counter(env.CallsMax)
	if !ok {
		t.Skip("there is no call budget")
	}
	next, ok := counters.WithCounter(env.CallsRemaining, most+5).(env.Counters)
	require.True(t, ok, "WithCounter must return a state with counters")
	left, _ := next.Counter(env.CallsRemaining)
	require.Equal(t, most+5, left)
	left, _ = counters.Counter(env.CallsRemaining)
	require.Equal(t, most, left, "setting a counter changed the first state")
	play(t, e, env.Session{State: next, Workspace: s.Workspace}, c.Script)
}

func checkConcurrent(t *testing.T, e env.Env, c Case) {
	_, want := play(t, e, reset(t, e, c.Task).Session, c.Script)
	var wg sync.WaitGroup
	results := make([][]*rollout.Transition, 16)
	errs := make([]error, len(results))
	for i := range results {
		wg.Go(func() { results[i], errs[i] = playQuietly(t.Context(), e, c) })
	}
	wg.Wait()
	for i, trs := range results {
		require.NoError(t, errs[i])
		got := []view{}
		for _, tr := range trs {
			got = append(got, viewOf(tr))
		}
		require.Equal(t, want, got)
	}
}

// playQuietly is play for other goroutines: it returns an error instead of
// failing the test.
func playQuietly(ctx context.Context, e env.Env, c Case) (out []*rollout.Transition, err error) {
	start, err := e.Reset(ctx, c.Task)
	if err != nil {
		return nil, err
	}
	s := start.Session
	defer func() { err = errors.Join(err, start.Session.Close()) }()
	for _, a := range c.Script {
		var tr *rollout.Transition
		if s, tr, err = e.Step(ctx, s, a); err != nil {
			return nil, err
		}
		out = append(out, tr)
	}
	return out, nil
}
