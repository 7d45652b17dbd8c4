package agent

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	contexts "focus/context"
	"focus/parser"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newAgent(t *testing.T, cfg Config) *Agent {
	t.Helper()
	if cfg.Env == nil {
		cfg.Env = counting{tools: true}
	}
	a, err := New(cfg)
	require.NoError(t, err)
	return a
}

func playTask(t *testing.T, a *Agent) rollout.State {
	t.Helper()
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	s, err = a.Run(t.Context(), s)
	require.NoError(t, err)
	return s
}

func reward(t *testing.T, s rollout.State) float64 {
	t.Helper()
	r, ok := s.Reward()
	require.True(t, ok, "the rollout is not scored")
	return r
}

func TestRunPlaysToTheEnd(t *testing.T) {
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(2), add(3), "five"))}))
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, 5.0, reward(t, s))
	require.Equal(t, 3, s.TurnsTaken())
	require.False(t, s.Truncated)
}

func TestOnlyAdvanceAppliesMaxSteps(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1))), MaxSteps: 1, FinalAnswer: new(false)})
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	for range 3 {
		s, err = a.Step(t.Context(), s)
		require.NoError(t, err)
	}
	require.Equal(t, 3, s.TurnsTaken())
	require.False(t, s.Done())
	s, err = a.Advance(t.Context(), s)
	require.NoError(t, err)
	require.Equal(t, rollout.StopMaxSteps, s.Reason())
}

// Each prompt begins with all ids of the turn before, so the rollout is one
// region.
func TestPromptsContinueExactly(t *testing.T) {
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(add(2), add(3), "five"))}))
	var prev *rollout.Turn
	for turn := range s.Turns() {
		if prev != nil {
			require.True(t, turn.Prefix().HasPrefix(prev.Context))
			require.True(t, turn.Exact)
		}
		prev = turn
	}
	require.Len(t, rollout.Regions(s.Turns()), 1)
}

func TestModelMistakesAreObservations(t *testing.T) {
	s := playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say("<tool_call>\n{nonsense}\n</tool_call>", add(1), "one"))}))
	require.Equal(t, 1.0, reward(t, s))
	first := s.Turns()
	for turn := range first {
		require.Equal(t, rollout.ActionInvalid, turn.Transition.Action.Kind())
		require.NotEmpty(t, turn.Transition.Observations)
		require.NotEmpty(t, turn.Attempts)
		break
	}
}

func TestEndsOfTheAgent(t *testing.T) {
	no := false
	broken := "<tool_call>\n{"
	for _, tc := range []struct {
		name   string
		cfg    Config
		script scripted.Script
		window int
		want   rollout.StopReason
		reward float64
		turns  int
	}{
		{"out of steps, no final answer", Config{MaxSteps: 2, FinalAnswer: &no}, scripted.Say(add(1)), 0, rollout.StopMaxSteps, 2, 2},
		{"out of steps, final answer", Config{MaxSteps: 2}, scripted.Say(add(1)), 0, rollout.StopAnswered, 2, 3},
		{"invalid replies in a row", Config{MaxParseFailures: 2}, scripted.Say(broken), 0, rollout.StopParseFailures, 0, 2},
		{"invalid replies with valid ones between", Config{MaxParseFailures: 2, MaxSteps: 4, FinalAnswer: &no}, scripted.Say(broken, add(1), broken, add(1)), 0, rollout.StopMaxSteps, 2, 4},
		{"rollout tokens spent", Config{MaxRolloutTokens: 86}, scripted.Say(add(1)), 0, rollout.StopMaxTokens, 2, 2},
		{"window full", Config{}, scripted.Say(add(1)), 256, rollout.StopContextFull, 2, 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.cfg.Policy = scripted.New(tc.script)
			if tc.window > 0 {
				tc.cfg.Policy = scripted.NewWindow(tc.script, tc.window)
			}
			s := playTask(t, newAgent(t, tc.cfg))
			require.Equal(t, tc.want, s.Reason())
			require.Equal(t, tc.turns, s.TurnsTaken())
			require.Equal(t, tc.reward, reward(t, s), "the environment must score the rollout")
		})
	}
}

// If the first prompt does not fit, the policy cannot be the reason.
func TestEndBeforeTheFirstTurnIsAFailure(t *testing.T) {
	s := playTask(t, newAgent(t, Config{Policy: scripted.NewWindow(scripted.Say("x"), 8)}))
	require.Equal(t, rollout.StopFailed, s.Reason())
	_, scored := s.Reward()
	require.False(t, scored)
	require.Equal(t, rollout.FailureInfrastructure, s.Failure.Class)
	require.Contains(t, s.Failure.Cause, "context_full")
}

func TestInfrastructureErrorsKeepTheLastGoodState(t *testing.T) {
	calls := 0
	down := &policy.Error{Kind: policy.KindUnreachable, Server: "s"}
	script := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if calls++; calls == 2 {
			return nil, down
		}
		return scripted.Say(add(1))(ctx, c)
	}
	a := newAgent(t, Config{Policy: scripted.New(script)})
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	s, err = a.Run(t.Context(), s)
	require.ErrorIs(t, err, down)
	require.Equal(t, "unreachable", rollout.InfrastructureFailure(err, "x").Cause)
	require.Equal(t, 1, s.TurnsTaken())
	require.False(t, s.Done())
	_, err = a.Step(t.Context(), s)
	require.NoError(t, err, "the state can be stepped again")

	broken := errors.New("sandbox is gone")
	a = newAgent(t, Config{Policy: scripted.New(scripted.Say(add(1))), Env: counting{tools: true, fail: broken}})
	_, err = a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.ErrorIs(t, err, broken)
}

func TestGenerateTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := func(ctx context.Context, _ scripted.Call) ([]rollout.TokenID, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		a := newAgent(t, Config{Policy: scripted.New(hang), GenerateTimeout: time.Minute})
		s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
		require.NoError(t, err)
		_, err = a.Step(t.Context(), s)
		e, ok := errors.AsType[*policy.Error](err)
		require.True(t, ok, "got %v", err)
		require.Equal(t, policy.KindTimeout, e.Kind)
		require.True(t, e.Temporary())

		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_, err = a.Step(ctx, s)
		require.ErrorIs(t, err, context.Canceled, "a cancelled job is not a timeout")
	})
}

func TestEveryTurnHasItsOwnSeed(t *testing.T) {
	seen := map[int64]string{}
	note := func(branch string) scripted.Script {
		say := scripted.Say(add(1), add(1), "two")
		return func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			if at, twice := seen[c.Sampling.Seed]; twice {
				t.Errorf("branch %s, call %d: seed of %s", branch, c.N, at)
			}
			seen[c.Sampling.Seed] = branch
			return say(ctx, c)
		}
	}
	for _, branch := range []string{"0", "1"} {
		a := newAgent(t, Config{Policy: scripted.New(note(branch)), Seed: 3})
		s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, branch)
		require.NoError(t, err)
		_, err = a.Run(t.Context(), s)
		require.NoError(t, err)
	}
	require.Len(t, seen, 6)
}

func TestSegmentsContinueOneReply(t *testing.T) {
	text := "the answer is five"
	whole := append(scripted.Encode(text), scripted.IMEnd)
	// Each call returns the rest of the reply.
	script := func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		return whole[int(c.N)*4:], nil
	}
	segments := contexts.Segments{Tokens: 4}
	a := newAgent(t, Config{Policy: scripted.New(script), Env: counting{}, Context: segments, MaxTokens: 32})
	require.Equal(t, rollout.EveryDecision{}, a.BranchPoints())
	s := playTask(t, a)
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, 5, s.TurnsTaken())
	require.Equal(t, 2, s.Messages.Len(), "one assistant message for all segments")
	last := s.Messages.At(1).Whole()
	require.Equal(t, whole, last.Sampled)
	require.Contains(t, last.Content, text)
	regions := rollout.Regions(s.Turns())
	require.Len(t, regions, 1)
	require.Equal(t, whole, regions[0].Tokens().From(regions[0].Turns[0].PrefixLen), "all ids after the first prompt must be sampled")
	for turn := range s.Turns() {
		require.LessOrEqual(t, len(turn.Sampled()), 4)
	}
}

type inexact struct{ policy.Policy }

func (inexact) Abilities() policy.Abilities { return policy.Abilities{} }

type chunksOnly struct{ contexts.Base }

func (m chunksOnly) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.Defaults = contexts.Defaults{Action: rollout.ActionTokenChunk, BranchPoints: rollout.EveryDecision{}}
	return can
}

func TestPartsThatDoNotFitAreRefused(t *testing.T) {
	pol := scripted.New(scripted.Say("x"))
	segments := contexts.Segments{Tokens: 4}
	for _, tc := range []struct {
		name string
		cfg  Config
		want string
	}{
		{"no policy", Config{Env: counting{}}, "required"},
		{"continuation without exact ids", Config{Policy: inexact{pol}, Env: counting{}, Context: segments}, "does not exchange exact token ids"},
		{"policy that cannot decode", Config{Policy: inexact{pol}, Env: counting{}}, "cannot decode"},
		{"parser without token chunks", Config{Policy: pol, Env: counting{}, Context: chunksOnly{}, Parser: parser.Text()}, "needs token_chunk actions"},
		{"tools and a parser without calls", Config{Policy: pol, Env: counting{tools: true}, Parser: parser.Text()}, "does not read tool calls"},
		{"trigger without compaction", Config{Policy: pol, Env: counting{}, Context: contexts.AppendOnly{Base: contexts.Base{Trigger: contexts.PromptTokens{}}}}, "no Compact"},
		{"no steps", Config{Policy: pol, Env: counting{}, MaxSteps: -1}, "MaxSteps"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := New(tc.cfg)
			require.ErrorContains(t, err, tc.want)
		})
	}
}
