package contexts_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/rollout"
)

// twoPages reads two pages that do not fit into one request for notes.
func twoPages(older, newer int) *walk { return &walk{turns: [][]int{{older}, {newer}}, window: 8192} }

func shortenedRequests(s rollout.State) (n int) {
	for t := range s.Turns() {
		if t.Fold != nil && t.Fold.Shortened {
			n++
		}
	}
	return n
}

func TestARequestForNotesFirstCutsTheTurnsThatStay(t *testing.T) {
	for name, c := range map[string]contexts.SummarizeConfig{
		"an unread result": {},
		"a kept turn":      {KeepTurns: 1},
		"guided":           {Guided: true},
		"in place":         {InPlace: true},
	} {
		t.Run(name, func(t *testing.T) {
			c.MaxPromptTokens = 5000
			w := twoPages(3500, 4500)
			s := w.play(t, agent.Config{MaxTokens: 128}, summarize(t, c))
			require.Len(t, w.foldPrompts, 1)
			assert.Contains(t, w.foldPrompts[0], w.pages["0.0"])
			assert.NotContains(t, w.foldPrompts[0], w.pages["1.0"])
			assert.Contains(t, w.prompts[2], w.pages["1.0"])
			assert.Equal(t, 1, shortenedRequests(s))
		})
	}
}

func TestAResultThatMayNotStayIsNotCutFirst(t *testing.T) {
	w := twoPages(4500, 9000)
	w.play(t, agent.Config{MaxTokens: 128}, summarize(t, contexts.SummarizeConfig{MaxPromptTokens: 6000}))
	_, newer, _ := strings.Cut(w.foldPrompts[0], "(1.0 ")
	assert.Greater(t, strings.Count(newer, "x"), 2000)
}

func TestOnlyARequestThatLacksTextIsMarked(t *testing.T) {
	notes := summarize(t, contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 2}})
	older := prefix(t, contexts.PrefixSummaryConfig{ReserveTokens: 5000, KeepRecentTokens: 100, MaxReplyTokens: 100})
	for name, c := range map[string]struct {
		walk    *walk
		manager contexts.Manager
		want    int
	}{
		"summarize has room":           {twoPages(500, 500), notes, 0},
		"prefix_summary has room":      {twoPages(1500, 1900), older, 0},
		"prefix_summary cuts a result": {twoPages(2100, 1900), older, 1},
		"the fold fails":               {&walk{turns: [][]int{{3500}, {4500}}, window: 8192, notes: []string{""}}, notes, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.walk.play(t, agent.Config{MaxTokens: 128}, c.manager)
			require.NotEmpty(t, c.walk.foldPrompts)
			assert.Equal(t, c.want, shortenedRequests(s))
		})
	}
}

func TestPicturesThatStayAreLeftOutFirst(t *testing.T) {
	a := onePictureAtATime(t, contexts.SummarizeConfig{MaxReplyTokens: 100, KeepTurns: 2})
	s, err := a.Compact(t.Context(), afterPictures(t, a), "")
	require.NoError(t, err)
	assert.Equal(t, "a", pictureNames(s.Last().Context))
}
