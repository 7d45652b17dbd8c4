package view

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/rollout"
)

func TestThePageOfARunHasItsAccount(t *testing.T) {
	dir := made(t, viewtest.Run{ID: "0123456789", Tasks: 1, Size: 1})
	p := rundir.Progress{Elapsed: 20,
		Seconds: tally.Account{Rollouts: 2, Mean: rollout.Seconds{Reward: 9}, Slowest: rollout.Seconds{Reward: 18}},
		Bound:   tally.Bound{By: "rewards", Reason: "rollouts waited for them", Share: 1, Remedy: tally.Change("raise", "<key>", "")}}
	require.NoError(t, viewtest.Measure(dir, p))
	for i, seconds := range []float64{1, 3} {
		require.NoError(t, rundir.Step{Updates: i, Metrics: map[string]float64{rundir.HandOver: seconds}}.AppendTo(dir, 0))
	}
	s := serve(t, Config{Runs: []string{dir}})
	whole(t, s, 0)
	_, page := get(t, s, "/01234567/")
	require.Contains(t, page, `<td>reward</td><td class="num">9.0 s</td><td class="num">18 s</td>`)
	require.Contains(t, page, `<td>hand-over of a batch</td><td class="num">2.0 s</td><td class="num">3.0 s</td>`)
	require.Contains(t, page, "Bounded by rewards: rollouts waited for them for 100 % of the time; raise `&lt;key&gt;`.")
}
