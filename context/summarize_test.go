package contexts_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

func summarize(t testing.TB, c contexts.SummarizeConfig) *contexts.Summarize {
	t.Helper()
	m, err := contexts.NewSummarize(c)
	require.NoError(t, err)
	return m
}

func TestSummarizeDefaults(t *testing.T) {
	c := summarize(t, contexts.SummarizeConfig{}).Config()
	require.Equal(t, contexts.PromptTokens{Max: 8192}, c.Trigger)
	require.Equal(t, 8, c.MaxInteractions)
	require.Equal(t, 2048, c.MaxReplyTokens)
	require.Zero(t, c.SummaryTargetTokens)
	require.Equal(t, contexts.DefaultInstruction, c.Instruction)
	require.Equal(t, "{transcript}", c.TranscriptTemplate)
	require.Equal(t, rollout.RoleUser, c.MemoryRole)
	require.Equal(t, "Go on with the task from these notes.", c.ResumeInstruction)
	require.True(t, *c.IncludeFoldedGuidance)
	require.Nil(t, c.PenaltyCap)
	require.Nil(t, c.Sampling)
	require.Equal(t, contexts.PromptTokens{Max: 9}, summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 9}).Config().Trigger)
	for _, placeholder := range []string{"{workspace}", "{budget}", "{limit}"} {
		require.Contains(t, contexts.DefaultInstruction, placeholder)
	}
}

func TestSummarizeNamesEveryBadOption(t *testing.T) {
	nan := math.NaN()
	_, err := contexts.NewSummarize(contexts.SummarizeConfig{
		MaxInteractions: -1, MaxPromptTokens: -1, MaxReplyTokens: -1, SummaryTargetTokens: -1,
		TranscriptTemplate: "nothing", MemoryRole: "tool", PenaltyCap: &nan,
	})
	for _, key := range []string{"max_interactions", "max_prompt_tokens", "max_reply_tokens", "summary_target_tokens", "transcript_template", "memory_role", "penalty_cap"} {
		require.ErrorContains(t, err, key+": ")
	}
}

// A fold uses its own sampling parameters and limit. StateRenderer gets the state after
// the reset. Placeholders in the transcript are not filled in.
func TestSummarizeOptionsReachTheFold(t *testing.T) {
	sampling := rollout.SamplingParams{Temperature: 0.5, TopP: 0.9}
	no := false
	m := summarize(t, contexts.SummarizeConfig{
		Trigger: contexts.StateCounter{}, MaxReplyTokens: 77, SummaryTargetTokens: 55, Sampling: &sampling, IncludeFoldedGuidance: &no,
		MemoryRole: rollout.RoleAssistant, ResumeInstruction: "Onwards.",
		Instruction:   "Fold this.{workspace}{budget}{limit}",
		StateRenderer: func(s any) string { return fmt.Sprint("left ", s.(env.Episode[looked]).Budget.Remaining) },
	})
	pages := map[string]string{"a": "{budget} {transcript}"}
	s := play(t, playing(t, envConfig{Want: "7", RoundCalls: 1, Pages: pages, Workspace: true}, m, 8, look("a"), call("store", `{"name":"n","text":"x"}`), "notes", "7"))
	require.Equal(t, rollout.StopAnswered, s.Reason())
	var folds []*rollout.Turn
	for turn := range s.Turns() {
		if turn.Tag == rollout.TagFold {
			folds = append(folds, turn)
		}
	}
	require.Len(t, folds, 2)
	require.Equal(t, 77, folds[0].Sampling.MaxTokens)
	require.Equal(t, 0.5, folds[0].Sampling.Temperature)
	require.NotEqual(t, folds[0].Sampling.Seed, folds[1].Sampling.Seed)
	shown := text(folds[0].Prefix().Slice())
	require.Contains(t, shown, "Aim at 55 tokens")
	require.Contains(t, shown, "{budget} {transcript}")
	require.Contains(t, shown, "8 replies")
	messages := s.Messages.AppendTo(nil)
	require.Equal(t, rollout.Message{Role: rollout.RoleAssistant, Content: "notes\n\nStored in the workspace: n\n\nleft 1", Summary: true}, messages[2])
	require.Equal(t, rollout.Message{Role: rollout.RoleUser, Content: "Onwards.", Summary: true}, messages[3])
}

// Tokens that a fold samples count against the rollout's limit.
func TestFoldsSpendTheRolloutsTokens(t *testing.T) {
	m := summarize(t, contexts.SummarizeConfig{Trigger: contexts.StateCounter{}})
	a, err := agent.New(agent.Config{
		Policy: scripted.New(scripted.Say(look("a"), strings.Repeat("x", 200), "7")),
		Env:    environment(t, envConfig{RoundCalls: 1}), Context: m, MaxSteps: 8, MaxRolloutTokens: 100,
	})
	require.NoError(t, err)
	s := play(t, a)
	require.Equal(t, 100-100/8+len(s.Last().Sampled()), s.Generated(), "the notes leave an eighth for the reply")
	require.Equal(t, rollout.StopAnswered, s.Reason())
}

func TestAFoldThatFailsOnTheServerDoesNotEndTheRollout(t *testing.T) {
	down := errors.New("down")
	m := summarize(t, contexts.SummarizeConfig{Trigger: contexts.StateCounter{}})
	pol := scripted.New(failing(down, 1, look("a")))
	a, err := agent.New(agent.Config{Policy: pol, Env: environment(t, envConfig{RoundCalls: 1}), Context: m, MaxSteps: 8})
	require.NoError(t, err)
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	s, err = a.Run(t.Context(), s)
	require.ErrorIs(t, err, down)
	require.False(t, s.Done(), "the last good state can be stepped again")
	require.Zero(t, s.Compactions)
}

// The penalties of one rollout never add up to more than PenaltyCap.
func TestPenaltyCapHolds(t *testing.T) {
	slowtest.FewerChecks(t, 15)
	rapid.Check(t, func(rt *rapid.T) {
		limit := rapid.Float64Range(0, 0.5).Draw(rt, "cap")
		bad := rapid.IntRange(0, 6).Draw(rt, "malformed first replies")
		m := summarize(t, contexts.SummarizeConfig{Trigger: contexts.StateCounter{}, StructuredSummary: true, PenaltyCap: &limit})
		good := `{"facts": [], "done": [], "open": [], "next": "go on"}`
		var replies []string
		for range bad {
			replies = append(replies, look("a"), "not JSON", good)
		}
		s := play(t, playing(t, envConfig{RoundCalls: 1}, m, 2*bad+2, append(replies, "done")...))
		require.Equal(rt, bad, s.Folds())
		require.InDelta(rt, -min(limit, float64(bad)*0.1), s.Scores().Penalty, 1e-9)
	})
}

// once is a trigger that nothing resets. It fires on every step after the first page.
type once struct{}

func (once) Fires(in contexts.TriggerInput) bool {
	return in.State.(env.Episode[looked]).State.Pages > 0
}

func (once) Abilities() contexts.TriggerAbilities { return contexts.TriggerAbilities{} }

// Good notes are not refused when nothing resets the trigger.
func TestNotesAreAcceptedAlthoughTheTriggerFiresAgain(t *testing.T) {
	m := summarize(t, contexts.SummarizeConfig{Trigger: once{}})
	s := play(t, playing(t, envConfig{}, m, 8, look("a"), "notes", "42"))
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, 1, s.Folds())
}
