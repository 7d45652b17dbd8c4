package agent

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/env/envtest"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func note(word string) string {
	return fmt.Sprintf("<tool_call>\n{\"name\": \"note\", \"arguments\": {\"word\": %q}}\n</tool_call>", word)
}

// notes returns an agent whose policy adds a word in each turn: n0, n1, and so
// on.
func notes(t *testing.T, e env.Env) *Agent {
	return newAgent(t, Config{Env: e, MaxSteps: 8, Policy: scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return append(scripted.Encode(note(fmt.Sprint("n", c.N))), scripted.IMEnd), nil
	})})
}

// startAndAdvance returns a new rollout after some turns.
func startAndAdvance(t *testing.T, a *Agent, turns int) rollout.State {
	t.Helper()
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	return advance(t, a, s, turns)
}

func advance(t *testing.T, a *Agent, s rollout.State, turns int) rollout.State {
	t.Helper()
	var err error
	for range turns {
		s, err = a.Advance(t.Context(), s)
		require.NoError(t, err)
	}
	return s
}

func observation(s rollout.State) string { return s.Last().Transition.Observations[0].Content }

func allClosed(t *testing.T, e *envtest.Sessions) {
	t.Helper()
	_, open := e.Count()
	require.Zero(t, open, "some sessions are still open")
	require.NoError(t, e.Misused())
}

func TestForkedBranchesDoNotSeeEachOther(t *testing.T) {
	e := &envtest.Forked{}
	a := notes(t, e)
	at := startAndAdvance(t, a, 2)
	kept, err := a.Checkpoint(t.Context(), at)
	require.NoError(t, err)
	at = advance(t, a, at, 1)
	require.Equal(t, "n0 n1 n2", observation(at))
	var branches []rollout.State
	for i := range 2 {
		b, err := a.Branch(t.Context(), kept, fmt.Sprint("b", i))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint("b", i), b.Branch)
		branches = append(branches, b)
	}
	one, two := advance(t, a, branches[0], 1), advance(t, a, branches[1], 2)
	require.Equal(t, "n0 n1 n3", observation(one))
	require.Equal(t, "n0 n1 n4 n5", observation(two))
	require.Zero(t, a.ReplayCalls(kept))
	for _, s := range []rollout.State{a.closeUnneeded(one), two, kept, at} {
		require.Nil(t, Release(s).Env)
	}
	allClosed(t, &e.Sessions)
}

// After a failed fork, the checkpoint can still be continued.
func TestForkThatFailsLeavesItsCheckpoint(t *testing.T) {
	broken := errors.New("no room for a session")
	e := &envtest.Forked{OnFork: func([]string) error { return broken }}
	a := notes(t, e)
	at := startAndAdvance(t, a, 1)
	_, err := a.Branch(t.Context(), at, "b")
	require.ErrorIs(t, err, broken)
	require.ErrorContains(t, err, `fork the session of task t, branch "0", at turn 1`)
	_, err = a.Checkpoint(t.Context(), at)
	require.ErrorIs(t, err, broken)
	e.OnFork = nil
	b, err := a.Branch(t.Context(), at, "b")
	require.NoError(t, err)
	require.Equal(t, "n0 n1", observation(advance(t, a, b, 1)))
	Release(b)
	Release(at)
	allClosed(t, &e.Sessions)
}

// replayable is an environment that can fork its sessions, and can also be replayed.
type replayable struct{ envtest.Forked }

func (e *replayable) Abilities() env.Abilities {
	a := e.Forked.Abilities()
	a.ObservationHash = env.HashObservations
	return a
}

// The process that had the session of a checkpoint has ended.
func TestLostSessionIsReplayed(t *testing.T) {
	e := &replayable{envtest.Forked{OnFork: func([]string) error { return errors.New("the session is lost") }}}
	a := notes(t, e)
	at := startAndAdvance(t, a, 2)
	b, err := a.Branch(t.Context(), at, "b")
	require.NoError(t, err)
	require.Equal(t, "n0 n1 n2", observation(advance(t, a, b, 1)))
	at.Rewrites = at.Rewrites.Append(rollout.Rewrite{ChangedSession: true})
	_, err = a.Branch(t.Context(), at, "b")
	require.ErrorContains(t, err, "a replay cannot repeat that")
	require.ErrorContains(t, err, "the session is lost")
	Release(b)
	Release(at)
	allClosed(t, &e.Sessions)
}

func TestReplayRebuildsTheSession(t *testing.T) {
	e := &envtest.Replayed{}
	a := notes(t, e)
	at := startAndAdvance(t, a, 2)
	require.Equal(t, 2, a.ReplayCalls(at))
	kept, err := a.Checkpoint(t.Context(), at)
	require.NoError(t, err)
	require.Nil(t, kept.Env, "a checkpoint needs no session if replay can rebuild it")
	advance(t, a, at, 1)
	rest := a.closeUnneeded(at) // closes the session
	require.Nil(t, rest.Env)
	allClosed(t, &e.Sessions)
	for i, from := range []rollout.State{kept, rest} {
		b, err := a.Branch(t.Context(), from, "b")
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint("n0 n1 n", 3+i), observation(advance(t, a, b, 1)))
		require.Equal(t, 2, b.Len(), "a replayed action must not add a turn")
		Release(b)
	}
	made, _ := e.Count()
	require.Equal(t, 3, made)
	allClosed(t, &e.Sessions)
}

func TestReplayThatDiffersIsRefused(t *testing.T) {
	e := &envtest.Replayed{DriftFrom: 1}
	a := notes(t, e)
	at := a.closeUnneeded(startAndAdvance(t, a, 2))
	_, err := a.Branch(t.Context(), at, "b")
	failure, ok := errors.AsType[*ReplayError](err)
	require.True(t, ok, "got %v", err)
	require.Equal(t, ReplayError{Task: "t", Turn: 0, Want: failure.Want, Got: failure.Got}, *failure)
	require.NotEqual(t, failure.Want, failure.Got)
	require.Contains(t, observation(at), failure.Want, "an excerpt of what the model read")
	require.ErrorContains(t, err, "env.ignore")
	require.Equal(t, "replay_differs", rollout.InfrastructureFailure(err, "environment").Cause)
	require.False(t, failure.Temporary())
	allClosed(t, &e.Sessions)
}

// forgetful is an environment with replay whose first messages differ after each
// reset.
type forgetful struct {
	envtest.Replayed
	resets int
}

func (e *forgetful) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	start, err := e.Replayed.Reset(ctx, task)
	e.resets++
	start.Messages = append(start.Messages, rollout.User(fmt.Sprint(e.resets)))
	return start, err
}

// forgiving is a forgetful environment that allows all texts to differ.
type forgiving struct{ forgetful }

func (e *forgiving) Abilities() env.Abilities {
	a := e.forgetful.Abilities()
	a.ObservationHash = func(*rollout.Transition) string { return "" }
	return a
}

// The first messages may differ in what the environment ignores, as later ones may.
func TestReplayIgnoresTextOfTheReset(t *testing.T) {
	e := &forgiving{}
	a := notes(t, e)
	b, err := a.Branch(t.Context(), a.closeUnneeded(startAndAdvance(t, a, 1)), "b")
	require.NoError(t, err)
	Release(b)
	allClosed(t, &e.Sessions)
}

func TestReplayFailuresCloseTheirSession(t *testing.T) {
	broken := errors.New("broken")
	t.Run("the reset differs", func(t *testing.T) {
		e := &forgetful{}
		a := notes(t, e)
		_, err := a.Branch(t.Context(), a.closeUnneeded(startAndAdvance(t, a, 1)), "b")
		failure, ok := errors.AsType[*ReplayError](err)
		require.True(t, ok, "got %v", err)
		require.Equal(t, -1, failure.Turn)
		allClosed(t, &e.Sessions)
	})
	t.Run("the reset fails", func(t *testing.T) {
		e := &envtest.Replayed{}
		a := notes(t, e)
		at := a.closeUnneeded(startAndAdvance(t, a, 1))
		e.OnReset = func(int) error { return broken }
		_, err := a.Branch(t.Context(), at, "b")
		require.ErrorIs(t, err, broken)
		allClosed(t, &e.Sessions)
	})
	t.Run("a step fails", func(t *testing.T) {
		e := &envtest.Replayed{}
		a := notes(t, e)
		at := a.closeUnneeded(startAndAdvance(t, a, 3))
		e.OnStep = func(words []string) error {
			if len(words) == 2 {
				return broken
			}
			return nil
		}
		_, err := a.Branch(t.Context(), at, "b")
		require.ErrorIs(t, err, broken)
		require.ErrorContains(t, err, "replay turn 2 of task t")
		allClosed(t, &e.Sessions)
	})
}

func TestRootOnlyCannotBeBranched(t *testing.T) {
	e := &envtest.Sessions{}
	a := notes(t, e)
	at := startAndAdvance(t, a, 1)
	_, err := a.Branch(t.Context(), at, "b")
	require.ErrorContains(t, err, "branch task t at turn 1: rollouts of *envtest.Sessions can only branch at their start")
	require.Nil(t, a.closeUnneeded(at).Env)
	allClosed(t, e)
}

// refusing is a context manager that cannot initialize a rollout.
type refusing struct{ contexts.AppendOnly }

func (m refusing) Abilities() contexts.Abilities {
	can := m.AppendOnly.Abilities()
	can.Initialize = m.initialize
	return can
}

func (refusing) initialize(context.Context, rollout.State, contexts.Agent) (rollout.State, error) {
	return rollout.State{}, errors.New("no counter")
}

func TestStartThatFailsClosesItsSession(t *testing.T) {
	e := &envtest.Sessions{}
	a := newAgent(t, Config{Env: e, Context: refusing{}, Policy: scripted.New(scripted.Say("x"))})
	_, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.ErrorContains(t, err, "no counter")
	allClosed(t, e)
}

// scoring is a Score function for tests.
type scoring func(ctx context.Context, ids []rollout.TokenID) ([]float32, error)

func (f scoring) Score(ctx context.Context, _ rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	return f(ctx, ids)
}

func TestRepliesWithOtherSamplingParametersHaveAnchorLogprobs(t *testing.T) {
	pol := scripted.New(scripted.Say("five"))
	hot := rollout.DefaultSampling()
	hot.Temperature = 1.5
	a := newAgent(t, Config{Policy: pol})
	s := playTask(t, a.withSampling(hot))
	turn := s.Last()
	require.Equal(t, 1.5, turn.Sampling.Temperature)
	want, err := pol.Score(t.Context(), turn.Prefix(), turn.Sampled())
	require.NoError(t, err)
	require.Equal(t, want, turn.Anchor)
	require.Nil(t, playTask(t, a).Last().Anchor, "the original agent must not change")
}

func TestImpossibleLogprobsAreFailures(t *testing.T) {
	nan := float32(math.NaN())
	for name, c := range map[string]struct {
		scores scoring
		want   policy.Kind
	}{
		"an error": {func(context.Context, []rollout.TokenID) ([]float32, error) {
			return nil, &policy.Error{Kind: policy.KindServer}
		}, policy.KindServer},
		"too few": {func(_ context.Context, ids []rollout.TokenID) ([]float32, error) {
			return make([]float32, len(ids)-1), nil
		}, policy.KindBadReply},
		"unknown": {func(_ context.Context, ids []rollout.TokenID) ([]float32, error) {
			s := make([]float32, len(ids))
			s[1] = nan
			return s, nil
		}, policy.KindBadReply},
		"above 0": {func(_ context.Context, ids []rollout.TokenID) ([]float32, error) {
			s := make([]float32, len(ids))
			s[1] = 0.5
			return s, nil
		}, policy.KindBadReply},
		"never answer": {func(ctx context.Context, _ []rollout.TokenID) ([]float32, error) { <-ctx.Done(); return nil, ctx.Err() }, policy.KindTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newAgent(t, Config{Policy: scripted.New(scripted.Say("five")), GenerateTimeout: time.Minute})
				a.can.Score = func(ctx context.Context, _ rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
					return c.scores(ctx, ids)
				}
				a = a.withSampling(rollout.DefaultSampling())
				s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
				require.NoError(t, err)
				_, err = a.Step(t.Context(), s)
				failure, ok := errors.AsType[*policy.Error](err)
				require.True(t, ok, "got %v", err)
				require.Equal(t, c.want, failure.Kind)
				require.True(t, failure.Temporary())
				require.ErrorContains(t, err, "score turn 0")
			})
		})
	}
}
