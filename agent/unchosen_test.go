package agent

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAReplyMayUseAllTheRoomInItsContext(t *testing.T) {
	const window = 8192
	for name, manager := range map[string]contexts.Manager{
		"whole":                 contexts.AppendOnly{},
		"each chunk is a step":  segmentsOf(8),
		"chunks are no steps":   contexts.WithoutStep(segmentsOf(8)),
		"cut replies continue":  contexts.AppendOnly{Continuation: true},
		"beside a fold's notes": summarizing(t, contexts.PromptTokens{}, 0),
	} {
		play := func(tokens int) rollout.State {
			model := scripted.NewWindow(continuing(strings.Repeat("x", tokens)), window)
			return playTask(t, newAgent(t, Config{Policy: model, Env: counting{}, Context: manager}))
		}
		fits := play(8000)
		assert.Equal(t, 8001, fits.Generated(), name)
		assert.False(t, fits.Truncated, name)
		cut := play(9000)
		assert.Equal(t, rollout.StopContextFull, cut.Reason(), name)
		assert.True(t, cut.Truncated, name)
	}
}

func TestOnlyARequestWithoutAChosenLimitIsOpenEnded(t *testing.T) {
	for name, c := range map[string]struct {
		Config
		tokens int
		isOpen bool
	}{
		"no limit":             {tokens: 9000, isOpen: true},
		"a budget":             {Config{MaxRolloutTokens: 2000}, 2000, true},
		"a limit":              {Config{MaxTokens: 20_000}, 20_000, false},
		"one of a whole reply": {Config{MaxReplyTokens: 2000}, 2000, false},
		"a segment":            {Config{Context: segmentsOf(100)}, 100, false},
	} {
		c.Policy = scripted.NewWindow(scripted.Say("done"), 9000)
		s := playTask(t, newAgent(t, c.Config))
		assert.Equal(t, c.tokens, s.Last().Sampling.MaxTokens, name)
		assert.Equal(t, c.isOpen, s.Last().Sampling.OpenEnded, name)
	}
}

func TestTheSafetyLimitOfStepsTruncatesAlsoAFinalAnswer(t *testing.T) {
	play := func(calls, maxSteps int) rollout.State {
		replies := append(slices.Repeat([]string{add(1)}, calls), "done")
		return playTask(t, newAgent(t, Config{Policy: scripted.New(scripted.Say(replies...)), MaxSteps: maxSteps, FinalAnswer: new(true)}))
	}
	assert.False(t, play(100, 0).Truncated)
	assert.False(t, play(3, 3).Truncated, "the job has chosen this limit")
	s := play(DefaultMaxSteps, 0)
	assert.True(t, s.Truncated)
	assert.InDelta(t, DefaultMaxSteps, reward(t, s), 0)
}

func TestASearchReservesUsualSizesForLimitsThatNobodyChose(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(nil), FinalAnswer: new(false)})
	turns, tokens := a.Bounds(rollout.State{}, 0)
	assert.Equal(t, 16, turns)
	assert.Equal(t, 16*512, tokens)
}

// writingNotes returns a script that answers each request for notes with this text, also in parts, and otherwise with the
// replies.
func writingNotes(notes string, replies ...string) scripted.Script {
	asked := 0
	return func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		text := c.Text()
		if !strings.Contains(text, "Write the notes") {
			asked++
			return append(scripted.Encode(replies[min(asked, len(replies))-1]), scripted.IMEnd), nil
		}
		_, sofar, _ := strings.CutLast(text, "assistant\n")
		return append(scripted.Encode(strings.TrimPrefix(notes, sofar)), scripted.IMEnd), nil
	}
}

func TestTheDefaultLimitOfNotesDoesNotCountTheirReasoning(t *testing.T) {
	reasoning := "<think>" + strings.Repeat("r", 5000) + "</think>"
	for name, c := range map[string]struct {
		limit, written, kept int
		accepted             bool
	}{
		"short notes":    {written: 100, kept: 100, accepted: true},
		"endless notes":  {written: 9000, kept: 2048, accepted: true},
		"a chosen limit": {limit: 2048, written: 100},
	} {
		model := scripted.NewWindow(writingNotes(reasoning+strings.Repeat("n", c.written), add(1), "done"), 32_000)
		s := playTask(t, newAgent(t, Config{Policy: model, Context: summarizing(t, contexts.Turns{}, c.limit)}))
		notes := slices.Collect(s.Turns())[1]
		assert.Equal(t, c.accepted, notes.Accepted, name)
		assert.Len(t, notes.Reply.Content, c.kept, name)
		assert.Len(t, notes.Logprobs, len(notes.Sampled()), name)
	}
}

func TestAFoldFindsRoomAfterAReplyHasFilledTheContext(t *testing.T) {
	for name, c := range map[string]contexts.SummarizeConfig{"retold": {}, "in place": {InPlace: true}, "with kept turns": {KeepTurns: 2}} {
		c.Instruction = "Write the notes"
		manager, err := contexts.NewSummarize(c)
		require.NoError(t, err)
		endless := "<tool_call>" + strings.Repeat("x", 9000)
		model := scripted.NewWindow(writingNotes("so far 1", add(1), endless, add(1), "done"), 8192)
		s := playTask(t, newAgent(t, Config{Policy: model, Context: manager}))
		assert.Equal(t, rollout.StopAnswered, s.Reason(), name)
		assert.Equal(t, 1, s.Folds(), name)
		assert.InDelta(t, 2, reward(t, s), 0, name)
	}
}
