package agent

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// response returns the ids of a training sequence after its prompt.
func response(r rollout.Region) []rollout.TokenID { return r.Tokens().From(r.Turns[0].PrefixLen) }

// The limited rollout must be a beginning of the same rollout without a limit.
func TestMaxResponseTokens(t *testing.T) {
	play := func(t *testing.T, cfg Config) (rollout.State, rollout.Region) {
		cfg.Policy = scripted.New(scripted.Say(add(2), add(3), "five"))
		s := playTask(t, newAgent(t, cfg))
		regions := rollout.Regions(s.Turns())
		require.Len(t, regions, 1)
		return s, regions[0]
	}
	_, whole := play(t, Config{})
	begin := func(turn int) int { return whole.Turns[turn].PrefixLen - whole.Turns[0].PrefixLen }
	end := func(turn int) int { return begin(turn) + len(whole.Turns[turn].Sampled()) }
	for _, tc := range []struct {
		name          string
		limit, length int
		maxSteps      int
		stop          rollout.StopReason
		reward        float64
	}{
		{"everything fits", end(2), end(2), 0, rollout.StopAnswered, 5},
		{"the answer is cut", end(2) - 1, end(2) - 1, 0, rollout.StopMaxTokens, 5},
		{"one id is left for the answer", begin(2) + 1, begin(2) + 1, 0, rollout.StopMaxTokens, 5},
		{"a tool result leaves no id", begin(2), end(1), 0, rollout.StopMaxTokens, 5},
		{"a tool result does not fit", end(0) + 1, end(0), 0, rollout.StopMaxTokens, 2},
		{"the final instruction does not fit", begin(1) + 1, end(0), 1, rollout.StopMaxTokens, 2},
		{"the first call is cut", 5, 5, 0, rollout.StopMaxTokens, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s, region := play(t, Config{MaxResponseTokens: tc.limit, MaxSteps: tc.maxSteps})
			require.Equal(t, response(whole)[:tc.length], response(region))
			require.Equal(t, tc.stop, s.Reason())
			require.Equal(t, tc.stop != rollout.StopAnswered, s.Truncated)
			require.Nil(t, s.Failure)
			require.Equal(t, tc.reward, reward(t, s))
		})
	}
}

func TestMaxResponseTokensCountsAllSegments(t *testing.T) {
	segments := contexts.Segments{Tokens: 64}
	pol := scripted.New(scripted.Say(strings.Repeat("x", 200)))
	s := playTask(t, newAgent(t, Config{Policy: pol, Env: counting{}, Context: segments, MaxResponseTokens: 100}))
	require.Equal(t, 100, s.Generated())
	require.Equal(t, rollout.StopMaxTokens, s.Reason())
}

func TestASequenceAfterACompactionHasTheWholeLimit(t *testing.T) {
	const limit = 150
	var asked []contexts.Reason
	// The first reply fills the limit, so the result of its call does not fit.
	pol := scripted.New(scripted.Say(strings.Repeat("x", limit-1-len(add(1)))+add(1), strings.Repeat("y", 2*limit)))
	s := playTask(t, newAgent(t, Config{Policy: pol, Context: asking{overflow: true, asked: &asked}, MaxResponseTokens: limit, MaxSteps: 3}))
	require.Equal(t, contexts.ReasonOverflow, asked[0])
	regions := rollout.Regions(s.Turns())
	require.Len(t, response(regions[1]), limit)
}

func TestAFoldHasTheResponseLimit(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(scripted.Say(strings.Repeat("x", 200))), MaxResponseTokens: 100})
	r, err := a.Derive(counting{}, contexts.Derivation{MaxTokens: 150})
	require.NoError(t, err)
	s, err := r.Run(t.Context(), rollout.NewState(rollout.Task{ID: "t"}, []rollout.Message{rollout.User("sum up")}, 0, nil))
	require.NoError(t, err)
	require.Equal(t, 100, s.Generated())
}

func TestNotesGiveARowNoMoreThanTheResponseLimit(t *testing.T) {
	const limit = 1200
	inPlace, err := contexts.NewSummarize(contexts.SummarizeConfig{
		InPlace: true, Trigger: contexts.Turns{Every: 2}, MaxReplyTokens: 100,
	})
	require.NoError(t, err)
	untrained := questioning(func(*contexts.Compaction) contexts.Question {
		return contexts.Question{Messages: notesQuestion.Messages, Untrained: true}
	})
	for name, m := range map[string]contexts.Manager{"a fold in place that never ends": inPlace, "untrained": untrained} {
		model := scripted.New(undistracted(add(1)))
		s := playTask(t, newAgent(t, Config{Policy: model, Context: m, MaxSteps: 50, MaxResponseTokens: limit}))
		row := rollout.Regions(s.Turns())[0]
		require.Greater(t, len(row.Turns), 3, name)
		require.LessOrEqual(t, len(response(row)), limit, name)
	}
}
