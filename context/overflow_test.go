package contexts_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// windowless is a policy that does not say how large its window is.
type windowless struct{ *scripted.Policy }

func (p windowless) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Window = 0
	return can
}

// reader is a model that makes no mistake: it reads pages until it sees the number, and copies it into its notes.
func reader(pages int) scripted.Script {
	return func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		reply := strings.Repeat(look("a")+"\n", pages)
		if strings.Contains(text(c.Prompt.Tokens.Slice()), "is 42") {
			reply = "The number is 42."
		}
		return append(scripted.Encode(reply), scripted.IMEnd), nil
	}
}

func TestLongResultsDoNotCostTheReward(t *testing.T) {
	prefix, err := contexts.NewPrefixSummary(contexts.PrefixSummaryConfig{Window: 3000, ReserveTokens: 500, KeepRecentTokens: 100})
	require.NoError(t, err)
	recent, err := contexts.NewKeepRecent(8, contexts.PromptTokens{Max: 1000})
	require.NoError(t, err)
	notes := summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 1000, MaxReplyTokens: 200})
	for _, tc := range []struct {
		name      string
		manager   contexts.Manager
		window    int
		unknown   bool
		shortened bool
	}{
		{name: "summarize", manager: notes, window: 3000, shortened: true},
		{name: "summarize, unknown window", manager: notes, window: 3000, unknown: true, shortened: true},
		{name: "summarize, window fits all", manager: notes, window: 30000},
		{name: "the task is above the trigger", manager: summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 10}), window: 30000},
		{name: "prefix_summary", manager: prefix, window: 3000, shortened: true},
		{name: "keep_recent", manager: recent, window: 30000},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for _, pages := range []int{1, 4} {
				var p policy.Policy = scripted.NewWindow(reader(pages), tc.window)
				if tc.unknown {
					p = windowless{p.(*scripted.Policy)}
				}
				page := "the number is 42. " + strings.Repeat("füller ", 600/pages)
				a, err := agent.New(agent.Config{Policy: p, Env: environment(t, envConfig{Want: "42", Pages: map[string]string{"a": page}}), Context: tc.manager, MaxSteps: 4})
				require.NoError(t, err)
				s := play(t, a)
				reward, _ := s.Reward()
				require.Equal(t, 1.0, reward, "%d results: %s %v", pages, s.Reason(), s.Failure)
				require.False(t, s.Truncated)
				require.Equal(t, tc.name != "keep_recent", s.Compactions == 1, "keep_recent has nothing to drop")
				for turn := range s.Turns() {
					if turn.Tag == rollout.TagFold {
						require.Equal(t, tc.shortened, strings.Contains(text(turn.Prefix().Slice()), "characters are left out"), "%d results", pages)
					}
				}
			}
		})
	}
}

func TestOnlyALimitMarksAFailedFoldAsTruncated(t *testing.T) {
	for _, c := range []struct {
		file      string
		truncated bool
	}{
		{"summarize_no_room", true},
		{"prefix_no_room", true},
		{"summarize_cut_rejected", true},
		{"prefix_rejected_length", true},
		{"keep_recent_stuck", true},
		{"summarize_stuck", true},
		{"summarize_empty", false},
		{"prefix_rejected_call", false},
		{"summarize_repair_fails", false},
	} {
		t.Run(c.file, func(t *testing.T) {
			require.Equal(t, c.truncated, playFile(t, c.file).end.Truncated)
		})
	}
}
