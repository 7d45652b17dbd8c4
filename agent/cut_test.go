package agent

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestCutReplyIsMarked(t *testing.T) {
	long := strings.Repeat("x", 200)
	call := `<tool_call>{"name": "add", "arguments": {"N": "` + long
	segments := contexts.Segments{Tokens: 64}
	for _, tc := range []struct {
		name    string
		cfg     Config
		window  int
		replies []string
		stop    rollout.StopReason
		cut     int
	}{
		{"the answer", Config{MaxTokens: 100}, 9000, []string{long}, rollout.StopMaxTokens, 1},
		{"the final answer", Config{MaxTokens: 100, MaxSteps: 1}, 9000, []string{add(1), long}, rollout.StopMaxTokens, 1},
		{"by the rollout's budget", Config{MaxRolloutTokens: 100}, 9000, []string{long}, rollout.StopMaxTokens, 1},
		{"by the window", Config{Env: counting{}}, 150, []string{long}, rollout.StopContextFull, 1},
		{"an earlier reply", Config{MaxTokens: 100}, 9000, []string{call, "none"}, rollout.StopAnswered, 1},
		{"every call", Config{MaxTokens: 100, MaxParseFailures: 2}, 9000, []string{call}, rollout.StopParseFailures, 2},
		{"a stop id in last place", Config{MaxTokens: 201}, 9000, []string{long}, rollout.StopAnswered, 0},
		{"segments", Config{Env: counting{}, Context: segments}, 9000, []string{long, "end"}, rollout.StopAnswered, 0},
		{"the last segment", Config{Env: counting{}, Context: segments, MaxSteps: 2}, 9000, []string{long}, rollout.StopMaxSteps, 1},
		{"segments and an answer", Config{Env: counting{}, Context: segments, MaxSteps: 2, FinalAnswer: new(true)}, 9000, []string{long}, rollout.StopMaxTokens, 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.cfg.Policy = scripted.NewWindow(scripted.Say(tc.replies...), tc.window)
			s := playTask(t, newAgent(t, tc.cfg))
			require.Equal(t, tc.stop, s.Reason())
			require.Equal(t, tc.cut, s.CutReplies())
			require.Equal(t, tc.cut > 0, s.Truncated)
			reward(t, s)
		})
	}
}

func TestACutAnswerCountsAlsoBeforeATurnOfASubagent(t *testing.T) {
	answer := &rollout.Turn{Tag: rollout.TagTask, Finish: rollout.FinishLength, Transition: &rollout.Transition{}}
	answer.Context = rollout.NewTokens('a')
	answer.Sampling.MaxTokens = 1
	side := &rollout.Turn{Tag: rollout.TagTask, Agent: "sub", Conversation: &rollout.Conversation{}}
	s := rollout.State{}.WithTurn(answer, side).Ended(rollout.StopAnswered, nil)
	newAgent(t, Config{Policy: scripted.New(nil)}).MarkCut(&s)
	require.Equal(t, rollout.StopMaxTokens, s.Reason())
	require.True(t, s.Truncated)
}
