package view

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/view/viewtest"
)

// shownIn returns the text of each match in a page, with the colours in brackets.
func shownIn(page, pattern string) (out []string) {
	for _, found := range regexp.MustCompile(`(?s)`+pattern).FindAllString(page, -1) {
		found = regexp.MustCompile(`<[^>]* ([ck]\d+)"[^>]*>`).ReplaceAllString(found, " [$1] ")
		out = append(out, strings.Join(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(found, " ")), " "))
	}
	return out
}

func serveTree(t *testing.T, grow func(viewtest.Sentences)) *Server {
	t.Helper()
	s := serve(t, Config{Runs: []string{made(t, viewtest.SentenceRun("0123456789", grow))}})
	return s
}

func TestARolloutShowsOnlyMeasuredChanges(t *testing.T) {
	s := serveTree(t, func(tree viewtest.Sentences) {
		a := tree.Say(0, "A. ")
		b := tree.Say(a, "<b>\x1b ")
		c := tree.Say(b, "C. ")
		d := tree.Say(c, "D. ")
		tree.End(d, "E.", 0)
		tree.Probe(a, 9, 9)            // (9 + 0.1) / 10
		tree.Probe(b, 3, 0)            // (0 + 0.4) / 4
		tree.Probe(d, 4, 2)            // (2 + 0) / 5
		tree.Nodes[c].Value = new(0.4) // as an estimator stores it
	})
	_, page := get(t, s, "/0123/rollout/node-5?with=nobody")
	require.Equal(t, []string{
		"1 A. not measured 0.91 mean of 1 continuation and 9 probes",
		"2 [c0] &lt;b&gt;␛ −0.81 0.10 mean of 1 continuation and 3 probes",
		"3–4 [k8] C. D. &#43;0.30 0.40 mean of 1 continuation and 4 probes",
		"5 [c1] E. −0.40 0.00 reward of the rollout",
	}, shownIn(page, `<tr.*?</tr>`)[1:])
	require.Contains(t, page, `largest change is in <a href="#t2">turn 2<`)
	require.Equal(t, []string{"", "[c0]", "[k8]", "[k8]", "[c1]"}, shownIn(page, `<div class="reply.*?>`))

	_, page = get(t, s, "/0123/rollout/node-5?colour=none")
	require.NotContains(t, page, "largest change")
	require.Contains(t, page, `href="node-5?colour=none`)
}

func TestAGroupHasNoValuesOfSteps(t *testing.T) {
	s := serveTree(t, func(tree viewtest.Sentences) {
		tree.End(tree.Say(0, "A. "), "B.", 1)
		tree.End(0, "C.", 0)
	})
	_, page := get(t, s, "/0123/rollout/node-2?colour=value")
	require.Contains(t, page, `aria-current="true">none<`)
	require.NotContains(t, page, ">value<")
}

func TestATreeKeepsEstimatesApartFromRewards(t *testing.T) {
	s := serveTree(t, func(tree viewtest.Sentences) {
		tree.End(tree.Say(0, "A. "), "B.", 1)
		tree.End(0, "C.", 0)
		d := tree.Say(0, "D. ")
		e := tree.Say(d, "<e>")
		tree.Nodes[d].Value, tree.Nodes[e].Value = new(8.0), new(6.0)
		tree.Say(0, "F.")
	})
	_, page := get(t, s, "/0123/tree/task-0?at=5")
	require.Equal(t, []string{
		"the prompt value 0.50 #0",
		"[c10] A. B. &#43;0.50 reward 1.00 answered #1–2",
		"[c0] C. −0.50 reward 0.00 answered #3",
		"D. estimate 8.00 #4",
		"[c3] &lt;e&gt; −2.00 estimate 6.00 open #5",
		"F. open #6",
	}, shownIn(page, `<div id="n\d.*?</div>`))
	require.Contains(t, page, "the estimate of the value model")
	require.Contains(t, page, `"reply text">&lt;e&gt;`)
}

func TestAnEdgeShowsItsMessagesWithoutATokenizer(t *testing.T) {
	s, err := New(Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Arguments: `{"a": 1, "b": "x"}`})}})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	whole(t, s, 0)
	_, page := get(t, s, "/0123/tree/task-0")
	require.Contains(t, page, "<span>I add 0 and 0. add(1, x) ¶ It is 0.</span>")
}

func TestTheTreeMarksNotes(t *testing.T) {
	for fold, marks := range map[bool]int{false: 0, true: 1} {
		s := serve(t, Config{Runs: []string{made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Fold: fold})}})
		whole(t, s, 0)
		_, page := get(t, s, "/0123/tree/task-0")
		require.Equal(t, marks, strings.Count(page, ">notes</b>"))
		require.Equal(t, fold, strings.Contains(page, "¶ [notes] notes ¶ It is"))
	}
}
