package contexts_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/context/internal/summary"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// small returns options with which the third prompt is compacted.
func small() contexts.PrefixSummaryConfig {
	return contexts.PrefixSummaryConfig{Window: 600, ReserveTokens: 200, KeepRecentTokens: 10}
}

func prefix(t testing.TB, c contexts.PrefixSummaryConfig) *contexts.PrefixSummary {
	t.Helper()
	m, err := contexts.NewPrefixSummary(c)
	require.NoError(t, err)
	return m
}

var pages = map[string]string{"a": "the number stands on page b", "b": "nothing is here, ever"}

func prefixAgent(t testing.TB, c contexts.PrefixSummaryConfig, script scripted.Script) *agent.Agent {
	t.Helper()
	a, err := agent.New(agent.Config{
		Policy: scripted.New(script), Env: environment(t, envConfig{Want: "42", Pages: pages}), Context: prefix(t, c), MaxSteps: 8,
	})
	require.NoError(t, err)
	return a
}

func TestPrefixSummaryDefaults(t *testing.T) {
	c := prefix(t, contexts.PrefixSummaryConfig{}).Config()
	require.Equal(t, contexts.PrefixSummaryConfig{
		ReserveTokens: 16384, KeepRecentTokens: 20000,
	}, c)
	require.Equal(t, 2000, summary.ToolResultMaxChars)
	require.True(t, contexts.Manages(prefix(t, contexts.PrefixSummaryConfig{})))
}

func TestPrefixSummaryRefusesAWindowThatDoesNotFit(t *testing.T) {
	_, err := contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{ReserveTokens: -1, KeepRecentTokens: -1, Window: -1, MaxReplyTokens: -1})
	for _, key := range []string{"reserve_tokens", "keep_recent_tokens", "window", "max_reply_tokens"} {
		require.ErrorContains(t, err, key+": ")
	}
	_, err = agent.New(agent.Config{
		Policy: scripted.NewWindow(scripted.Say("x"), 1000), Env: environment(t, envConfig{}), Context: prefix(t, contexts.PrefixSummaryConfig{ReserveTokens: 16384}),
	})
	require.ErrorContains(t, err, "16384, must be less than the policy's window of 1000")
}

// down is a temporary failure that is not a [policy.Error].
type down struct{}

func (down) Error() string   { return "down" }
func (down) Temporary() bool { return true }

func TestPhasesOfACompaction(t *testing.T) {
	var phases []contexts.PrefixCheckpoint
	c := small()
	c.OnPhase = func(_ context.Context, _ rollout.State, at contexts.PrefixCheckpoint) error {
		phases = append(phases, at)
		return nil
	}
	s := play(t, prefixAgent(t, c, scripted.Say(look("a"), look("b"), "a points to b", "42")))
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, []contexts.PrefixCheckpoint{
		{Phase: contexts.PhaseSelect, Reason: contexts.ReasonThreshold},
		{Phase: contexts.PhaseSummarize, Reason: contexts.ReasonThreshold, MaxTokens: 160, Tail: 6, FirstKept: 4},
	}, phases)
}

// By default, only the policy sends a request again. Its error ends the compaction.
func TestAFailedSummaryIsRequestedOnce(t *testing.T) {
	for name, failure := range map[string]error{
		"temporary":         down{},
		"overloaded server": &policy.Error{Kind: policy.KindOverloaded, Server: "s", Status: 503},
		"other error":       errors.New("bug"),
	} {
		t.Run(name, func(t *testing.T) {
			say := scripted.Say(look("a"), look("b"))
			a := prefixAgent(t, small(), func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
				if call.N >= 2 {
					return nil, failure
				}
				return say(ctx, call)
			})
			s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
			require.NoError(t, err)
			s, err = a.Run(t.Context(), s)
			require.ErrorIs(t, err, failure)
			require.False(t, s.Done(), "the rollout has no outcome")
			require.EqualValues(t, 2+1, a.Policy().(*scripted.Policy).Calls())
		})
	}
}

func TestACompactionEndsWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	say := scripted.Say(look("a"), look("b"))
	a := prefixAgent(t, small(), func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		if call.N >= 2 {
			cancel()
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return say(ctx, call)
	})
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	_, err = a.Run(ctx, s)
	require.ErrorIs(t, err, context.Canceled)
}

func TestHooksDecideBeforeTheModel(t *testing.T) {
	mine := "by hand"
	no := contexts.PrefixDecision{Decline: true}
	supply := contexts.PrefixDecision{Summary: &mine}
	for _, tc := range []struct {
		name      string
		decisions []contexts.PrefixDecision
		compacted int
		calls     int64
	}{
		{"no hook decides", []contexts.PrefixDecision{{}, {}}, 1, 4},
		{"declined", []contexts.PrefixDecision{{}, no, supply}, 0, 3},
		{"supplied", []contexts.PrefixDecision{supply, no}, 1, 3},
	} {
		t.Run(tc.name, func(t *testing.T) {
			asked := 0
			c := small()
			c.Instructions = "mind the numbers"
			for _, d := range tc.decisions {
				c.BeforeCompact = append(c.BeforeCompact, func(_ context.Context, p contexts.PrefixCompaction) (contexts.PrefixDecision, error) {
					asked++
					require.Equal(t, contexts.ReasonThreshold, p.Reason)
					require.Equal(t, 4, p.FirstKept)
					require.Len(t, p.Messages, 2)
					require.Len(t, p.Kept, 2)
					require.Equal(t, "mind the numbers", p.Instructions)
					return d, nil
				})
			}
			replies := []string{look("a"), look("b"), "a points to b", "42"}
			if tc.calls == 3 {
				replies = []string{look("a"), look("b"), "42"}
			}
			a := prefixAgent(t, c, scripted.Say(replies...))
			s := play(t, a)
			require.Equal(t, rollout.StopAnswered, s.Reason())
			require.Equal(t, tc.compacted, s.Compactions)
			require.Equal(t, tc.calls, a.Policy().(*scripted.Policy).Calls())
			require.Equal(t, len(tc.decisions), asked, "every hook is asked")
			if tc.name == "supplied" {
				require.Equal(t, summary.Prefix+mine+summary.Suffix, s.Messages.At(2).Content)
				require.Zero(t, s.Folds())
			}
			if tc.name == "no hook decides" {
				for turn := range s.Turns() {
					if turn.Tag == rollout.TagFold {
						require.Contains(t, text(turn.Prefix().Slice()), "Look at this besides: mind the numbers")
						require.Contains(t, text(turn.Prefix().Slice()), "[User]: Find the number.")
						require.Equal(t, 160, turn.Sampling.MaxTokens)
						require.Equal(t, rollout.Span{Start: 2, End: 4}, turn.Replaced)
					}
				}
			}
		})
	}
	broken := errors.New("broken hook")
	c := small()
	c.BeforeCompact = []contexts.BeforeCompact{func(context.Context, contexts.PrefixCompaction) (contexts.PrefixDecision, error) {
		return contexts.PrefixDecision{}, broken
	}}
	a := prefixAgent(t, c, scripted.Say(look("a"), look("b")))
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	_, err = a.Run(t.Context(), s)
	require.ErrorIs(t, err, broken)
}

func TestReasonsOfACompaction(t *testing.T) {
	var reasons []contexts.Reason
	c := contexts.PrefixSummaryConfig{Window: 9000, ReserveTokens: 1000, KeepRecentTokens: 10}
	c.OnPhase = func(_ context.Context, _ rollout.State, at contexts.PrefixCheckpoint) error {
		if at.Phase == contexts.PhaseSelect {
			reasons = append(reasons, at.Reason)
		}
		return nil
	}
	a := prefixAgent(t, c, scripted.Say(look("a"), look("b"), "summed up", "42"))
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	same, err := a.Compact(t.Context(), s, "")
	require.NoError(t, err)
	require.Equal(t, s, same, "there is nothing to cut, and it costs nothing")
	for range 2 {
		s, err = a.Step(t.Context(), s)
		require.NoError(t, err)
	}
	s, err = a.Compact(t.Context(), s, "")
	require.NoError(t, err)
	require.Equal(t, 1, s.Compactions)
	require.Equal(t, []contexts.Reason{contexts.ReasonManual, contexts.ReasonManual}, reasons)
}
