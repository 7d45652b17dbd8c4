package view

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/rollout"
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
		"[c10] A. B. reward 1.00 (&#43;0.50) answered #1–2",
		"[c0] C. reward 0.00 (−0.50) answered #3",
		"D. estimate 8.00 #4",
		"[c3] &lt;e&gt; estimate 6.00 (−2.00) open #5",
		"F. open #6",
	}, shownIn(page, `<div id="n\d.*?</div>`))
	require.Contains(t, page, "An <b>estimate</b> comes from")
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

func TestTheTreeMarksFoldsAndNotes(t *testing.T) {
	long := strings.Repeat("x", 2*startBytes)
	for _, c := range []struct {
		name  string
		fold  bool
		issue string
		// box is the end of the box, and turn what the open edge says above the notes.
		box, turn string
	}{
		{name: "no fold", box: "x… reward 0.00 advantage −0.50 answered #1"},
		{
			name: "notes after a long reply", fold: true,
			box: "x… notes notes &lt;last&gt; reward 0.00 advantage −0.50 1 fold answered #1", turn: "Fold the notes replace 2 messages",
		},
		{
			name: "rejected notes", fold: true, issue: "<empty>",
			box: "x… rejected notes notes &lt;last&gt; reward", turn: "Fold rejected: &lt;empty&gt;",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := serve(t, Config{Runs: []string{made(t, viewtest.Run{
				ID: "0123456789", Tasks: 1, Size: 1, Fold: c.fold, Arguments: `{"a": "` + long + `"}`,
				Text: func(int, int) [4]string { return [4]string{"Q", "A", "B", "<last>"} },
				Edit: func(_ int, tree *dataset.Tree) {
					for turn := range tree.Nodes[1].State.Turns() {
						if turn.Tag == rollout.TagFold && c.issue != "" {
							turn.Accepted = false
							turn.Issue = c.issue
							turn.Replaced = rollout.Span{}
						}
					}
				},
			})}})
			_, page := get(t, s, "/0123/tree/task-0?at=1")
			require.Contains(t, shownIn(page, `<div id="n1.*?</div>`)[0], c.box)
			require.Contains(t, strings.Join(shownIn(page, `<p class="foldhead.*?</p>`), ""), c.turn)
			for _, mark := range []string{`"excerpt-of-fold"`, `"reply notes`, "A <b>fold</b> rewrites"} {
				require.Equal(t, c.fold, strings.Contains(page, mark), mark)
			}
		})
	}
}

func TestAnEdgeHasTheAdvantagesAndFoldsOfInspect(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
		// One of its two folds has no notes.
		tree.Nodes[1].State = managedRollout(tree.Task)
		tree.Nodes[1].Advantages = []float64{0, 0, 0.25, -1, 0, 0}
	}})
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	tree, err := run.Tree("task-0")
	require.NoError(t, err)
	var inspected strings.Builder
	require.NoError(t, dataset.Drawing{}.WriteText(&inspected, tree))
	require.Regexp(t, `-1 to 0.25 .* 2 folds`, inspected.String())
	_, page := get(t, serve(t, Config{Runs: []string{dir}}), "/0123/tree/task-0?at=1")
	require.Contains(t, shownIn(page, `<div id="n1.*?</div>`)[0], "advantage −1.00 to 0.25 2 folds")
	require.Contains(t, page, "advantage −1 to 0.25, weight 1<")
}

func TestOnlyTheLastTurnOfAFoldIsCalledNotes(t *testing.T) {
	turns := []dataset.TurnInfo{{}, {Fold: &dataset.FoldInfo{}}, {Fold: &dataset.FoldInfo{Issue: "empty"}}, {Fold: &dataset.FoldInfo{Accepted: true}}}
	s := &dataset.Sample{Info: dataset.Info{Turns: turns}}
	for k, want := range []string{"", "before the notes", "rejected notes", "notes"} {
		require.Equal(t, want, labelOf(s, k))
	}
	s.Info.Volatile = &dataset.VolatileInfo{SubAgent: true}
	require.Equal(t, "sub-agent", labelOf(s, 3))
}
