package jobs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/tally"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
)

// Each walk folds once, before its third move. The ids of the rows give the expected numbers.
func TestTheSummaryAndInspectCountEachFoldOnce(t *testing.T) {
	slowtest.Mark(t)
	walk := func(t *testing.T, keys string) (*walker, string, tally.Folds) {
		w := newWalker(t, "env: walk, search: {kind: tree-grpo, trees: 1, nodes: 3}"+keys)
		w.reply = func(c scripted.Call, move string) string {
			if strings.Contains(c.Text(), "NOTES-MARK") {
				return "I have walked."
			}
			return move
		}
		dir := newDir(t)
		sum, err := w.run(t.Context(), dir)
		require.NoError(t, err)
		return w, dir, sum.Folds
	}
	_, plain, none := walk(t, "")
	require.Zero(t, none)
	unfolded := 0
	for _, tree := range walksOf(t, plain) {
		unfolded = tree[0].turns[2].At
	}
	for name, manager := range map[string]string{
		"dropped":  "keep_recent, keep: 2",
		"retold":   "summarize, instruction: NOTES-MARK",
		"in place": "summarize, instruction: NOTES-MARK, in_place: true",
		"cut":      "summarize, instruction: NOTES-MARK, max_reply_tokens: 5",
	} {
		t.Run(name, func(t *testing.T) {
			w, dir, got := walk(t, ", context: {trigger: {kind: turns, every: 2}, kind: "+manager+"}")
			after := map[string]int{}
			for id, tree := range walksOf(t, dir) {
				for _, r := range tree {
					turns := r.rows[len(r.rows)-2].Info.Turns
					last := turns[len(turns)-1]
					after[fmt.Sprint(id, " ", last.Node, last.Turn)] = r.turns[2].At
				}
			}
			require.Less(t, len(after), 6*4, "some branches share their fold")
			want := tally.Folds{Count: len(after), Measured: len(after), Before: int64(len(after) * unfolded)}
			for _, tokens := range after {
				want.After += int64(tokens)
				if tokens >= unfolded {
					want.FreedNothing++
				}
				if name == "cut" {
					want.Cut++
				}
			}
			require.Equal(t, want, got)
			require.Contains(t, w.focus("inspect", dir), fmt.Sprintf(" %d folds", want.Count))
		})
	}
}

func TestATreeWithoutAPlaceToBranchWarns(t *testing.T) {
	slowtest.Mark(t)
	const oneReply = "reward: {kind: regex, pattern: R}, "
	for keys, want := range map[string]string{
		oneReply + "search: treerl":                                                              "add `segments`",
		oneReply + "search: vineppo":                                                             "add `segments`",
		oneReply + "search: treerl, context: {kind: segments, tokens: 64}":                       "Lower `tokens`",
		oneReply + "search: treerl, context: {kind: segments, tokens: 1}, agent: {max_steps: 3}": "",
		oneReply + "search: group":                                                               "",
		"env: walk, search: treerl":                                                              "",
		"env: walk, search: {kind: treerl, branch_points: sparse}":                               "every_decision",
		"search: treerl, mix: [{name: long, env: walk}, {" + oneReply + "name: short}]":          "no tree of short",
	} {
		w := newWalker(t, keys)
		_, err := w.run(t.Context(), newDir(t))
		require.NoError(t, err, keys)
		got := slices.DeleteFunc(w.warned, func(text string) bool { return !strings.Contains(text, "place to branch") })
		if want == "" {
			require.Empty(t, got, keys)
			continue
		}
		require.Len(t, got, 1, keys)
		require.Contains(t, got[0], want, keys)
	}
}
