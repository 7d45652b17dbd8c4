package dataset

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// maskedTree has two rollouts. Each masks a result after their shared turn, and the second one then writes notes.
func maskedTree(record func(rollout.State, rollout.Rewrite) rollout.State) Tree {
	rewrite := func(s rollout.State, r rollout.Rewrite) rollout.State {
		r.At = s.Len()
		return record(s.Rewritten([]rollout.Message{rollout.User(r.Effect), rollout.Assistant("x")}), r)
	}
	take := func(s rollout.State, t *rollout.Turn) rollout.State {
		t.ContextVersion = s.ContextVersion
		return s.WithTurn(t)
	}
	start := state(sampled(rollout.NewTokens(ids(10, 5)...), 100))
	masked := rewrite(start, rollout.Rewrite{Effect: "masked", Before: 9, After: 2})
	a := take(masked, done(sampled(rollout.NewTokens(20, 21), 200), 1))
	b := take(masked, sampled(rollout.NewTokens(20, 21), 300))
	b = take(b, fold(sampled(rollout.NewTokens(30), 400)))
	b = take(b, fold(sampled(rollout.NewTokens(31), 401)))
	b = rewrite(b, rollout.Rewrite{Effect: "summarised", Before: 4, After: 5, Notes: true, Cut: true})
	b = take(b, done(sampled(rollout.NewTokens(ids(40, 5)...), 500), 0))
	tree := chains("t")
	tree.Nodes = append(tree.Nodes, Checkpoint{State: start}, Checkpoint{Parent: 1, State: a, Rollout: "a"}, Checkpoint{Parent: 1, State: b, Rollout: "b"})
	return tree
}

func withRewrite(s rollout.State, r rollout.Rewrite) rollout.State {
	s.Rewrites = s.Rewrites.Append(r)
	return s
}

func TestFoldsAreCountedWithAndWithoutStoredRewrites(t *testing.T) {
	digests := map[any]bool{}
	for says, tree := range map[string]Tree{
		"fold: summarised, from 4 to 5 tokens; the notes were truncated; it freed nothing\n\nsequence 4": maskedTree(withRewrite),
		"fold: summarised\n\nsequence 4": maskedTree(func(s rollout.State, _ rollout.Rewrite) rollout.State { return s }),
	} {
		dir := t.TempDir()
		write(t, config(t, dir), tree)
		digests[proved(t, dir).Digest] = true
		run, err := Read(dir)
		require.NoError(t, err)
		for query, want := range map[string]int{"is:fold": 2, "folds:1": 1, "folds:2": 1} {
			q, err := ParseQuery(query)
			require.NoError(t, err)
			sum, err := run.Summary(q, 0)
			require.NoError(t, err)
			require.Equal(t, want, sum.Matching, query)
			require.Equal(t, 2, sum.Folds)
		}
		view, err := run.Tree("t")
		require.NoError(t, err)
		for node, want := range []int{0, 1, 0, 1} {
			require.Equal(t, want, view.Nodes[node].Folds, "node %d", node)
		}
		rows, err := run.Rollout("b")
		require.NoError(t, err)
		var text strings.Builder
		require.NoError(t, Inspection{}.WriteText(&text, rows))
		require.Contains(t, text.String(), says)
	}
	require.Len(t, digests, 1)
}

func TestRewritesAreStoredAfterGivenTurns(t *testing.T) {
	s := state(sampled(rollout.NewTokens(1), 2)).AsGiven().WithTurn(done(sampled(rollout.NewTokens(3), 4), 1))
	s = withRewrite(s, rollout.Rewrite{Effect: "first", At: 1})
	s = withRewrite(s, rollout.Rewrite{Effect: "last", At: 2})
	got := RewritesOf(build(t, chains("t", s)).Samples)
	require.Equal(t, [][]RewriteInfo{{{Turn: NoTurn, Effect: "first"}, {Turn: 0, Effect: "last"}}}, got)
}

func TestTheChunksOfAReaderAreNotSaidToFreeNothing(t *testing.T) {
	turn := sampled(rollout.NewTokens(10), 100)
	end := state(turn)
	for _, reason := range []string{"threshold", "threshold", "again", "again", "overflow"} {
		end = withRewrite(end, rollout.Rewrite{Reason: reason, Before: 4, After: 5})
	}
	rows := []builtRow{{Sample: &Sample{}}}
	noteRewrites(rows, &end)
	var marked []bool
	for _, r := range rows[0].volatile().Rewrites {
		marked = append(marked, r.FreedNothing)
	}
	require.Equal(t, []bool{true, false, false, false, true}, marked)
}
