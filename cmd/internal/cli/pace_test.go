package cli

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	"focus/internal/batch/rundir"
	"focus/internal/testkit/slowtest"
)

// reportsOf returns a report for each second of a run whose rollouts take 4 to 12 minutes.
func reportsOf(rollouts, atOnce int) (all []rundir.Progress) {
	random := rand.New(rand.NewPCG(1, 2))
	ends := map[int]int{}
	p := rundir.Progress{Rollouts: rollouts}
	for second := 0; p.Finished < rollouts; second++ {
		p.Elapsed = float64(second)
		p.Sampled += p.InFlight
		p.Finished += ends[second]
		p.InFlight -= int64(ends[second])
		for int(p.InFlight) < min(atOnce, rollouts-p.Finished) {
			ends[second+240+random.IntN(480)]++
			p.InFlight++
		}
		all = append(all, p)
	}
	return all
}

func TestAnETAIsNearTheTruthOrIsNotShown(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range []struct {
		rollouts, atOnce int
		shown            bool
	}{{64, 64, false}, {1000, 64, true}, {40, 1, true}} {
		reports := reportsOf(c.rollouts, c.atOnce)
		var p pace
		shown := 0
		for second, now := range reports {
			now.Elapsed += 90_000 // a slow process has begun the run
			p.add(now)
			if eta, known := p.eta(); known {
				shown++
				left := float64(len(reports) - second)
				// A report does not say how old its rollouts are, so the ETA can be off by the longest one.
				require.InDelta(t, left, eta, max(left/4, 720), "%+v after %d s", c, second)
			}
		}
		require.Equal(t, c.shown, shown > 0, "%+v", c)
	}
}

func TestProgressShowsOnlyRatesThatItKnows(t *testing.T) {
	replyEachMinute := func(p *rundir.Progress, second int64) {
		p.Turns = second / 60
		p.Tokens = 3000 * p.Turns
	}
	for _, c := range []struct {
		name    string
		seconds int64
		at      func(p *rundir.Progress, second int64)
		want    string
	}{
		{"before the first reply", 20, replyEachMinute, ""},
		{"a long wait", 100, replyEachMinute, "no new reply for 40s"},
		{"a long reply", 120, replyEachMinute, "50 tokens/s, 0.017 turns/s"},
		{"replies under way", 100, func(p *rundir.Progress, s int64) { p.Sampled = 7 * s }, "7 tokens/s"},
		{"a change of speed", 100, func(p *rundir.Progress, s int64) { p.Sampled = 7*s + 100*min(s, 80) }, "7 tokens/s"},
		{"a resume", 8, func(p *rundir.Progress, s int64) {
			p.Replies.Replayed = 500 * min(s, 3)
			p.Replies.Asked = 2 * s
			p.Turns = 9000 + p.Replies.Replayed + p.Replies.Asked
			p.Tokens = 10 * p.Turns
		}, "20 tokens/s, 2 turns/s"},
	} {
		var p pace
		for second := range c.seconds + 1 {
			now := rundir.Progress{Elapsed: float64(second)}
			c.at(&now, second)
			p.add(now)
		}
		require.Equal(t, c.want, strings.Join(p.rates(), ", "), c.name)
	}
}

func TestProgressGetsTheTokensOfTheLocalEngine(t *testing.T) {
	plan, err := job.Load(kinds.Builtin(), quickstart, []string{"tasks.count=1"})
	require.NoError(t, err)
	var last rundir.Progress
	sum, err := plan.Run(t.Context(), job.Options{Out: newDir(t), Report: func(p rundir.Progress) { last = p }})
	require.NoError(t, err)
	require.Equal(t, sum.Trainable, last.Sampled)
}
