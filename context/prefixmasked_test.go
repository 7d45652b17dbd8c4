package contexts_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/rollout"
)

// maskingEachTurn returns the managers of a job that masks all but some results, and writes summaries early.
func maskingEachTurn(t *testing.T, keep int, masksFirst bool) []contexts.Manager {
	managers := []contexts.Manager{prefix(t, early()), mask(t, contexts.MaskConfig{Trigger: contexts.Turns{Every: 1}, Keep: &keep})}
	if masksFirst {
		slices.Reverse(managers)
	}
	return managers
}

// resultsIn counts the tool results of a prompt, masked or not.
func resultsIn(prompt string) int {
	return len(pagesIn(prompt)) + strings.Count(prompt, "[old output removed]")
}

// The model counts the summaries that it writes, and the prompts show which were used.
func TestAPlanOutlastsMasking(t *testing.T) {
	for _, keep := range []int{1, 3} {
		for _, masksFirst := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				r := &pager{pages: 70, onSummary: taking(3 * time.Second)}
				began := time.Now()
				s := play(t, r.agent(t, agent.Config{}, maskingEachTurn(t, keep, masksFirst)...))
				require.Equal(t, rollout.StopAnswered, s.Reason())
				require.Equal(t, time.Duration(s.TurnsTaken())*time.Second, time.Since(began), "no reply has waited for a summary")
				used := len(foldTurns(s))
				require.Greater(t, used, 2)
				require.LessOrEqual(t, r.summaries, used+1, "only the end of the rollout leaves a summary unused")

				turns := slices.Collect(s.Turns())
				for i, turn := range turns {
					if turn.Tag == rollout.TagTask {
						require.LessOrEqual(t, len(pagesIn(textOf(turn.Prefix()))), keep, "a masked result has come back")
						continue
					}
					before, after := textOf(turns[i-1].Prefix()), textOf(turns[i+1].Prefix())
					require.Contains(t, after, turn.Reply.Content)
					summarised := (turn.Replaced.End - turn.Replaced.Start) / 2
					require.Equal(t, resultsIn(before)+1, summarised+resultsIn(after), "each turn is summarised or stays")
				}
				late := playLate(t, (&pager{pages: 70}).agent(t, agent.Config{}, maskingEachTurn(t, keep, masksFirst)...))
				require.Equal(t, turnsOf(late), turnsOf(s))
			})
		}
	}
}

func TestAPlanIsReplacedIfMaskingHasTakenWhatItWouldFree(t *testing.T) {
	for maxNotes, wantsFirstCut := range map[int]bool{100: true, 800: false} {
		synctest.Test(t, func(t *testing.T) {
			keys := early()
			keys.MaxReplyTokens = maxNotes
			masks := mask(t, contexts.MaskConfig{Trigger: contexts.Turns{Every: 1}, Keep: new(3)})
			s := play(t, (&pager{pages: 40, long: map[int]int{1: 1200}}).agent(t, agent.Config{}, masks, prefix(t, keys)))
			require.Equal(t, wantsFirstCut, strings.Contains(textOf(foldTurns(s)[0].Prefix()), "(p1 "), "notes of %d tokens", maxNotes)
		})
	}
}

// redacting rewrites the conversation before each reply, and does not call that masking.
type redacting struct{ contexts.Base }

func (redacting) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	if len(c.Messages) < len(c.Seed)+4 {
		return contexts.Result{}, contexts.ErrDeclined
	}
	c.Messages[len(c.Messages)-3].Content = "secret removed"
	return contexts.Result{Messages: c.Messages}, nil
}

func TestPlansThatEachTurnEndsAreNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pager{pages: 70}
		redacts := contexts.WithoutStep(redacting{contexts.Base{Trigger: contexts.Turns{Every: 1}}})
		s := play(t, r.agent(t, agent.Config{}, redacts, prefix(t, early())))
		used := foldTurns(s)
		require.Greater(t, len(used), 1)
		require.Equal(t, len(used)+1, r.summaries, "only the first plan is sent in vain")
		for _, turn := range used {
			require.Empty(t, pagesIn(textOf(turn.Prefix())), "the request has a text that was removed")
		}
	})
}
