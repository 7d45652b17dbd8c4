package contexts_test

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// notesLast is a user's manager that puts its notes after the last turn, and does not mark them.
type notesLast struct{ contexts.Base }

func (notesLast) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	_, err := c.Ask(ctx, nil, contexts.Question{Messages: []rollout.Message{rollout.User("Write the notes.")}})
	last := c.Messages[len(c.Messages)-2:]
	return contexts.Result{Messages: slices.Concat(c.Seed, last, []rollout.Message{rollout.User("notes")})}, err
}

// promptsAbove returns the numbers of the task's prompts that have more tokens than a limit.
func (w *walk) promptsAbove(limit int) (numbers []int) {
	for i, prompt := range w.prompts {
		if len(scripted.Encode(prompt)) > limit {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// oneLongResult has a result of 4,000 tokens, which prompt 4 shows first.
func oneLongResult() *walk {
	w := evenWalk(30, 100)
	w.turns[3] = []int{4000}
	return w
}

func TestATriggerFiresAgainOnceTheLongTurnIsOld(t *testing.T) {
	trigger := contexts.PromptTokens{Max: 2000}
	for name, tc := range map[string]struct {
		manager contexts.Manager
		above   []int
	}{
		"guided":           {summarize(t, contexts.SummarizeConfig{Trigger: trigger, Guided: true}), []int{4}},
		"three kept turns": {summarize(t, contexts.SummarizeConfig{Trigger: trigger, KeepTurns: 3}), []int{4, 5, 6}},
		"prefix_summary":   {prefix(t, contexts.PrefixSummaryConfig{Window: 20_000, ReserveTokens: 18_000, KeepRecentTokens: 500}), []int{4}},
		"keep_recent":      {recent(t, 4, trigger), []int{4, 5}},
		"notes at the end": {notesLast{contexts.Base{Trigger: trigger}}, []int{4}},
		"second in a list": {combine(t, recent(t, 100, contexts.Turns{}), summarize(t, contexts.SummarizeConfig{Trigger: trigger, KeepTurns: 1})), []int{4}},
	} {
		t.Run(name, func(t *testing.T) {
			w := oneLongResult()
			s := w.play(t, agent.Config{}, tc.manager)
			require.Equal(t, tc.above, w.promptsAbove(trigger.Max))
			if name == "three kept turns" {
				require.LessOrEqual(t, s.Rewrites.At(1).After, trigger.Max, "no fold is made while it would keep the long turn")
			}
		})
	}
}

// The placeholder is longer than the first results, so masking them frees nothing.
func TestMaskingGoesOnAfterItHasFreedNothing(t *testing.T) {
	w := &walk{turns: slices.Concat([][]int{{0}, {4000}}, evenWalk(2, 100).turns)}
	trigger := contexts.NewAnyOf(contexts.Turns{Every: 2}, contexts.PromptTokens{Max: 2000})
	s := w.play(t, agent.Config{}, mask(t, contexts.MaskConfig{Trigger: trigger, Keep: new(1)}))
	require.True(t, s.Rewrites.At(0).FreedNothing())
	require.Equal(t, []int{2}, w.promptsAbove(2000))
}

// Without tools, the long observation is a message of the user, and no reply stays with it.
func TestALongMessageOfTheUserGetsOldToo(t *testing.T) {
	h := playByHand(t, envConfig{Words: true, Talk: true}, prefix(t, contexts.PrefixSummaryConfig{Window: 20_000, ReserveTokens: 18_000, KeepRecentTokens: 5}))
	h.step("one")
	h.state = h.state.WithMessages(rollout.Assistant("two"), rollout.User(strings.Repeat("x", 4000)))
	h.step("notes")
	h.step("three")
	h.state = h.state.WithMessages(rollout.Assistant("four"), rollout.User("A new request."))
	h.step("notes")
	require.Equal(t, 2, h.state.Rewrites.Len())
	require.Less(t, h.state.Rewrites.At(1).After, 2000)
}

func TestUnderALongTaskTheTriggerWaitsUntilAFoldHalvesThePrompt(t *testing.T) {
	w := oneLongResult()
	w.task = strings.Repeat("t", 5000)
	s := w.play(t, agent.Config{}, summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 2000, KeepTurns: 1}))
	require.Equal(t, 2, s.Rewrites.Len())
	second := s.Rewrites.At(1)
	require.InDelta(t, 2*second.After+100, second.Before, 100, "within one turn")

	w = evenWalk(20, 100)
	w.task = strings.Repeat("t", 3000)
	w.turns[1] = []int{3000} // the first fold keeps it
	s = w.play(t, agent.Config{}, summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 2000, KeepTurns: 1}))
	second = s.Rewrites.At(1)
	require.InDelta(t, 2*second.After+100, second.Before, 100, "the long result no longer counts")
}

func TestARewriteHasItsReason(t *testing.T) {
	w := evenWalk(6, 500)
	require.Equal(t, "threshold", w.play(t, agent.Config{}, recent(t, 2, contexts.Turns{})).Rewrites.At(0).Reason)
	w = evenWalk(6, 500)
	w.window = 3000
	require.Equal(t, "overflow", w.play(t, agent.Config{}, recent(t, 2, contexts.PromptTokens{Max: 9000})).Rewrites.At(0).Reason)
	h := playByHand(t, envConfig{}, summarize(t, contexts.SummarizeConfig{}))
	h.step(look("a"))
	h.compact("", "notes")
	require.Equal(t, "manual", h.state.Rewrites.At(0).Reason)
}

// BenchmarkLongTurns counts the prompts above a trigger of 8,192, over 900 turns of which some are long.
func BenchmarkLongTurns(b *testing.B) {
	const trigger = 8192
	r := rand.New(rand.NewPCG(1, 2))
	var turns [][]int
	for range 900 {
		turns = append(turns, []int{min(8000, int(250*math.Exp(1.6*r.NormFloat64())))})
	}
	for b.Loop() {
		w := &walk{turns: turns, notes: []string{strings.Repeat("n", 1100)}}
		c := agent.Config{MaxSteps: 2000, MaxTokens: 2048}
		s := play(b, w.agent(b, c, summarize(b, contexts.SummarizeConfig{MaxPromptTokens: trigger, KeepTurns: 2})))
		var above, inRow, mostInRow, longest int
		for _, prompt := range w.prompts {
			tokens := len(scripted.Encode(prompt))
			longest = max(longest, tokens)
			if tokens <= trigger {
				inRow = 0
				continue
			}
			above++
			inRow++
			mostInRow = max(mostInRow, inRow)
		}
		b.ReportMetric(100*float64(above)/float64(len(w.prompts)), "%above")
		b.ReportMetric(float64(mostInRow), "in-a-row")
		b.ReportMetric(float64(longest), "longest")
		b.ReportMetric(float64(s.Rewrites.Len()), "folds")
	}
}
