package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/rollout"
)

func TestMetricsAreShownAsText(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1, Edit: func(_ int, tree *dataset.Tree) {
		value := 0.0
		for turn := range tree.Nodes[1].State.Turns() {
			value++
			turn.Transition.Metrics = rollout.Metrics{"<x>": value}
		}
	}})
	counts := tally.Tally{Metrics: map[string]tally.MetricCount{"rewards/r/<acc>": {Rollouts: 4, Sum: 1}}}
	require.NoError(t, viewtest.Measure(dir, rundir.Progress{Elapsed: 11, Tally: counts}))
	for i, acc := range []float64{0, 0.5} {
		step := rundir.Step{Updates: i, Metrics: map[string]float64{"rewards/r/<acc>": acc, "env/tiny": float64(i) * 5e-324, "wait_s": 1}}
		require.NoError(t, step.AppendTo(dir, 0))
	}
	s := serve(t, Config{Runs: []string{dir}})
	id := whole(t, s, 0).Parts[0].whole().Rollouts[0].ID
	_, page := get(t, s, "/01234567/")
	require.Contains(t, page, "<dt>rewards/r/&lt;acc&gt;</dt><dd>0.25 <small>in 4 rollouts")
	require.Contains(t, page, "rewards/r/&lt;acc&gt; <span>last <b>0.5<")
	require.NotContains(t, page, "wait_s")
	_, page = get(t, s, "/01234567/rollout/"+string(id))
	require.Contains(t, page, "<dt>env/&lt;x&gt;</dt><dd>2<")
}

func TestASmallRewardIsNoSuccess(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 4, Reward: func(_, member int) float64 { return []float64{0.1, 0.5, 0, 1}[member] }})
	s := serve(t, Config{Runs: []string{dir}})
	id := whole(t, s, 0).Parts[0].whole().Rollouts[0].ID
	_, page := get(t, s, "/01234567/")
	require.Regexp(t, `reward%3A%3E0.5.*<small>1 of 4</small> <small>above 0.5<`, page)
	require.Contains(t, page, `title="reward 0.1">−<`)
	_, page = get(t, s, "/01234567/rollout/"+string(id))
	require.Regexp(t, `nearest success <code>\w+</code> <small>reward 1,`, page)
}
