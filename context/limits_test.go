package contexts_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// randomWalk reads about three windows. A turn has at most 0.3 of one, and the task up to 0.4.
func randomWalk(seed uint64, window int) *walk {
	r := rand.New(rand.NewPCG(seed, uint64(window)))
	w := &walk{window: window, task: "task " + strings.Repeat("t", r.IntN(2)*r.IntN(window*4/10))}
	for range 30 {
		calls := 1 + r.IntN(2)*r.IntN(5)
		tokens := window / 100
		if r.IntN(3) > 0 {
			tokens = r.IntN(window * 3 / 10)
		}
		w.turns = append(w.turns, slices.Repeat([]int{tokens / calls}, calls))
	}
	return w
}

func TestDefaultsFitEachContextLength(t *testing.T) {
	managers := map[string][]contexts.Manager{
		"keep_recent":             {recent(t, 0, nil)},
		"mask_observations":       {mask(t, contexts.MaskConfig{})},
		"summarize":               {summarize(t, contexts.SummarizeConfig{})},
		"summarize in place":      {summarize(t, contexts.SummarizeConfig{InPlace: true})},
		"prefix_summary":          {prefix(t, contexts.PrefixSummaryConfig{})},
		"prefix_summary in place": {prefix(t, contexts.PrefixSummaryConfig{InPlace: true})},
		"list":                    {mask(t, contexts.MaskConfig{}), summarize(t, contexts.SummarizeConfig{InPlace: true, KeepTurns: 2})},
	}
	for name, list := range managers {
		for window := 4096; window <= slowtest.Size(t, 16384, 262144); window *= 2 {
			for seed := range slowtest.Size(t, 1, 4) {
				t.Run(fmt.Sprint(name, " ", window, " ", seed), func(t *testing.T) {
					w := randomWalk(uint64(seed), window)
					s := w.play(t, agent.Config{}, list...)
					require.Positive(t, s.Compactions)
					if name != "mask_observations" { // it keeps all replies, so the context can fill
						require.Equal(t, rollout.StopAnswered, s.Reason(), s.Failure)
						require.False(t, s.Truncated)
					}
					requireResultsSeen(t, w)
					requireNoRepeatInVain(t, s)
				})
			}
		}
	}
}

// requireResultsSeen checks that the next reply or a fold has read each result whole.
func requireResultsSeen(t *testing.T, w *walk) {
	for turn, next := range w.prompts[1:] {
		for call := range w.turns[turn] {
			has := func(prompt string) bool { return strings.Contains(prompt, w.pages[pageName(turn, call)]) }
			require.True(t, has(next) || slices.ContainsFunc(w.foldPrompts, has), "result %d of turn %d is lost", call, turn)
		}
	}
}

func requireNoRepeatInVain(t *testing.T, s rollout.State) {
	inVain := false
	for _, r := range s.Rewrites.All() {
		require.False(t, inVain && r.After >= r.Before, "%+v", r)
		inVain = r.After >= r.Before
	}
}

func TestDefaultsFollowTheContextLength(t *testing.T) {
	for _, tc := range []struct {
		manager              contexts.Manager
		window, limit, notes int
	}{
		{summarize(t, contexts.SummarizeConfig{}), 4096, 2048, 1024},
		{summarize(t, contexts.SummarizeConfig{}), 32768, 8192, 2048},
		{prefix(t, contexts.PrefixSummaryConfig{}), 32768, 24576, 6553},
		{prefix(t, contexts.PrefixSummaryConfig{InPlace: true}), 32768, 24576, 4096},
		{prefix(t, contexts.PrefixSummaryConfig{}), 100_000, 83616, 13107},
	} {
		w := evenWalk(20, tc.window/20)
		w.window = tc.window
		s := w.play(t, agent.Config{}, tc.manager)
		first := s.Rewrites.At(0)
		require.InDelta(t, tc.limit+tc.window/40+50, first.Before, float64(tc.window/40+50), "within one turn above the limit")
		require.Less(t, first.After, tc.limit/2)
		require.Equal(t, tc.notes, slices.Collect(s.Turns())[first.At-1].Sampling.MaxTokens)
	}
}

func TestAFoldThatFreedNothingWaitsUntilThePromptHasDoubled(t *testing.T) {
	w := evenWalk(25, 220)
	w.task = strings.Repeat("t", 3000)
	s := w.play(t, agent.Config{}, summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 2000}))
	require.Equal(t, "t f tttttttttttt f tttttttttttt f t", rowTags(s))
	require.True(t, s.Rewrites.At(0).FreedNothing())
}

func TestAFullContextFoldsBeforeAReplyIsCut(t *testing.T) {
	for window := 4000; window < 4200; window += 10 {
		w := evenWalk(30, 100)
		w.window = window
		s := w.play(t, agent.Config{}, summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 16000}))
		require.Equal(t, 1, s.Folds())
		require.False(t, s.Truncated, "window %d", window)
	}
}

func TestKeepRecentKeepsTheLatestRequestAndTheNotes(t *testing.T) {
	notes := summarize(t, contexts.SummarizeConfig{Trigger: contexts.Turns{}, MaxFolds: 1})
	list := combine(t, recent(t, 2, contexts.Turns{}), notes)
	a := playing(t, envConfig{}, list, 20, look("a"), "my notes", "<tool_call>\n{oops\n</tool_call>", look("b"), look("c"), "42")
	s := steps(t, a, start(t, a), 2).WithMessages(rollout.User("Cancel order 52."))
	s, err := a.Run(t.Context(), s)
	require.NoError(t, err)
	kept := s.Messages.From(2)
	require.Len(t, kept, 5, "the feedback on the bad call is no request")
	require.Contains(t, kept[0].Content, "my notes")
	require.Equal(t, "Cancel order 52.", kept[1].Content)
	require.Contains(t, kept[3].Content, "page c")
}

func TestKeepingNothingKeepsOnlyTheTask(t *testing.T) {
	w := evenWalk(1, 10)
	w.play(t, agent.Config{}, contexts.KeepRecent{Trigger: contexts.Turns{}})
	require.Equal(t, w.prompts[0], w.prompts[1])
}

func TestTheSummaryCanReadBothEndsOfAResult(t *testing.T) {
	for _, both := range []bool{false, true} {
		w := evenWalk(2, 2400)
		w.play(t, agent.Config{}, prefix(t, contexts.PrefixSummaryConfig{Window: 5000, KeepRecentTokens: 10, KeepResultEnd: both}))
		require.Contains(t, w.foldPrompts[0], "(0.0 x")
		require.Equal(t, both, strings.Contains(w.foldPrompts[0], "x 0.0)"))
		require.Contains(t, w.foldPrompts[0], "410 characters more")
	}
}

func TestCutNotesAreRecorded(t *testing.T) {
	w := evenWalk(2, 500)
	w.notes = []string{"short", "much too long"}
	s := w.play(t, agent.Config{}, summarize(t, contexts.SummarizeConfig{Trigger: contexts.Turns{}, MaxReplyTokens: 8}))
	require.False(t, s.Rewrites.At(0).Cut)
	require.True(t, s.Rewrites.At(1).Cut)
}

func TestNoDefaultRewritesBeforeEachTurn(t *testing.T) {
	for name, m := range map[string]contexts.Manager{
		"mask_observations": mask(t, contexts.MaskConfig{}),
		"summarize":         summarize(t, contexts.SummarizeConfig{}),
		"with kept turns":   summarize(t, contexts.SummarizeConfig{KeepTurns: 2}),
	} {
		for _, size := range []struct{ task, result int }{{10, 1500}, {10, 2200}, {10, 3000}, {7500, 400}} {
			w := evenWalk(30, size.result)
			w.task = strings.Repeat("t", size.task)
			require.LessOrEqual(t, w.play(t, agent.Config{}, m).Compactions, 15, "%s, %+v", name, size)
		}
	}
}

func TestATaskThatNearlyFillsTheWindowIsNotFoldedInEachTurn(t *testing.T) {
	w := evenWalk(12, 50)
	w.task = strings.Repeat("t", 7000)
	w.window = 8192
	s := w.play(t, agent.Config{MaxTokens: 1024}, summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 9000}))
	require.False(t, s.Truncated)
	require.LessOrEqual(t, s.Compactions, 6)
}

func TestAFullSequenceFoldsBeforeAReplyIsCut(t *testing.T) {
	w := evenWalk(12, 1)
	w.before = strings.Repeat("b", 150)
	s := w.play(t, agent.Config{MaxResponseTokens: 2000}, summarize(t, contexts.SummarizeConfig{}))
	require.Equal(t, "tttttttt f ttttt", rowTags(s))
	require.False(t, s.Truncated)
}

func TestAManagerOfAUserIsAskedOnlyForAPromptThatCannotBeSent(t *testing.T) {
	own := counting{contexts.Base{Trigger: contexts.PromptTokens{Max: 9000}}, "n", new([]string)}
	w := &walk{turns: [][]int{{3400}, {1000}}, window: 4096}
	require.Equal(t, "tt t", rowTags(w.play(t, agent.Config{}, own)))
	w = &walk{task: strings.Repeat("t", 4000), window: 4096}
	require.Zero(t, w.play(t, agent.Config{}, own).Compactions)
}
