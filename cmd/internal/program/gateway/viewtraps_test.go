package gateway

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	contexts "focus/context"
	"focus/rollout"
)

func TestRewardsReadTheHistoryAndRowsTheContext(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
	r.readPages(16)
	f := r.end()
	requireWritable(t, buildRows(t, f.State))
	require.Equal(t, pages(15), observed(f.State))
	require.Equal(t, 3, f.Folds())
	for _, sample := range f.samples {
		if sample.Messages == nil {
			continue // a fold
		}
		text := textOfIDs(sample.TokenIDs)
		messages := gjson.ParseBytes(sample.Messages).Array()
		require.Len(t, messages, strings.Count(text, "<|im_start|>")-1, "all but the list of tools")
		for _, m := range messages {
			require.Contains(t, text, m.Get("content").String())
		}
	}
	episode, err := f.samples[len(f.samples)-1].Episode(f.samples)
	require.NoError(t, err)
	require.Len(t, gjson.ParseBytes(episode).Array(), 2*16)
}

func TestNotesThatQuoteAnObservationLeaveItInTheEpisode(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
	r.willRun(reader("lorem ipsum"))
	history := []obj{user("Solve it.")}
	for i := range 16 {
		history = append(history, messageOf(r.answerTo(chatPath, bodyWithoutTools(history...)).Raw), user(page(i)))
	}
	f := r.end()
	require.NotEmpty(t, f.foldTurns())
	require.Equal(t, pages(15), observed(f.State))
}

func TestNoFoldSwallowsAnUnreadQuestion(t *testing.T) {
	for name, m := range map[string]contexts.Manager{"summarize": summarizer(t, contexts.SummarizeConfig{}), "a user's": newRestart()} {
		t.Run(name, func(t *testing.T) {
			r := openFolded(t, m)
			history := r.readPages(1)
			for i := 1; i < 16; i++ {
				answer := r.answerTo(chatPath, body(append(history[:len(history):len(history)], user("A QUESTION"))...))
				require.Equal(t, "Done.", messageOf(answer.Raw)["content"], "before page %d", i)
				require.Equal(t, 1, strings.Count(r.prompt(), "A QUESTION"))
				history = r.readPage(history, i)
				require.NotContains(t, r.prompt(), "QUESTION")
			}
			require.GreaterOrEqual(t, len(r.end().foldTurns()), 6)
		})
	}
}

func TestEachFoldHasItsOwnSeed(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
	history := []obj{user("Solve it.")}
	for i := range 10 {
		// A new system prompt loses each view, so all folds begin at the root.
		history = r.readPage(append([]obj{system(page(i))}, history...), i)[1:]
	}
	f := r.end()
	seeds := map[int64]bool{}
	for _, turn := range f.foldTurns() {
		seeds[turn.Sampling.Seed] = true
	}
	require.Greater(t, len(seeds), 5)
	require.Len(t, seeds, len(f.foldTurns()))
	require.Positive(t, f.Counts["refolds"])
}

func TestUnusableNotesAreTrainedWithTheEndThatTheyCause(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}), setup{Config: agent.Config{MaxFoldFailures: 1}})
	r.willRun(reader(""))
	status, _ := post(r.Context(), r.session, chatPath, body(r.readPages(4)...))
	require.NotEqual(t, http.StatusOK, status)
	f := r.end()
	require.Equal(t, rollout.StopFoldFailed, f.Reason())
	require.Equal(t, []row{mainRow(4), foldRow}, f.rows())
	require.NotEmpty(t, f.Last().Issue)
}

func TestAfterUnusableNotesAProgramGoesOnWithAPenalty(t *testing.T) {
	r := openFolded(t, summarizer(t, contexts.SummarizeConfig{}))
	r.willRun(reader(""))
	r.readPages(5)
	f := r.end()
	require.Equal(t, []row{foldRow, mainRow(5)}, f.rows())
	require.InDelta(t, -0.1, f.Scores().Penalty, 1e-9)
}
