package tally

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// reporting is a rollout whose reward r has returned extra, and whose steps have reported metrics.
func reporting(extra string, steps ...rollout.Metrics) rollout.State {
	s := rollout.State{Stop: rollout.StopAnswered, Parts: []rollout.Part{{Name: "r", Weight: 2, Value: new(0.25), Extra: []byte(extra)}}}
	for _, m := range steps {
		s = s.WithTurn(&rollout.Turn{Tag: rollout.TagTask, Transition: &rollout.Transition{Metrics: m}}, &rollout.Turn{Tag: rollout.TagFold})
	}
	return s
}

func TestMeansCountTheRolloutsThatHaveANumber(t *testing.T) {
	long := reporting(`{"acc": true, "f1": 0.5, "text": "7", "list": [1], "huge": 1e999, "in": {"a": 3}, "\u001b": 1, "mistake_turn": 2}`,
		rollout.Metrics{"x": 1}, nil, rollout.Metrics{"x": 2}, rollout.Metrics{"x": 6, strings.Repeat("n", 101): 1}, rollout.Metrics{"x": math.NaN()})
	long.Settled = &rollout.Transition{Metrics: rollout.Metrics{"acc": 4}}
	broken := reporting(`{"acc": true}`)
	broken.Parts[0].Failure = &rollout.Failure{}
	totals := TotalsFrom(Tally{})
	for _, s := range []rollout.State{long, reporting(`{"acc": false, "f1": null}`, rollout.Metrics{"x": 1}), broken} {
		totals.Begin("source").Reward(s, 0.5)
	}
	require.Equal(t, []Mean{
		{"rewards/r/acc", 0.5, 2}, {"rewards/r/f1", 0.5, 1}, {"rewards/r/in.a", 3, 1},
		{"env/acc", 4, 1}, {"env/x", 3.5, 2}, {"env_mean/x", 2, 2}, {"env_sum/x", 5, 2},
	}, totals.Tally().Means())
}

func TestRareNamesGiveWay(t *testing.T) {
	totals := TotalsFrom(Tally{})
	for group := range 5 {
		rare := rollout.Metrics{}
		for i := range 2 * MaxMetrics {
			rare[fmt.Sprint(group, i)] = 1
		}
		c := totals.Begin("")
		c.Reward(reporting(fmt.Sprintf(`{"acc": %d}`, group), rare), 0.5)
		totals.End(c)
	}
	all := totals.Tally()
	require.Len(t, all.Metrics, MaxMetrics)
	require.True(t, all.MoreMetrics)
	require.Contains(t, all.Means(), Mean{"rewards/r/acc", 2, 5})
}

func TestARolloutWithoutMetricsAllocatesNothing(t *testing.T) {
	s := reporting("", make([]rollout.Metrics, 300)...)
	var all Tally
	require.Zero(t, testing.AllocsPerRun(10, func() { all.countMetrics(s) }))
}

func TestSuccesses(t *testing.T) {
	for _, c := range []struct {
		name   string
		before Tally
		above  float64
		want   Successes
	}{
		{"a reward at the threshold", Tally{}, 0.5, Successes{Above: 0.5, Scored: 1}},
		{"a reward above it", Tally{}, 0.4, Successes{Above: 0.4, Scored: 1, Count: 1}},
		{"a run that 0.4.0 began", Tally{Scored: 3, Solved: 2}, 0.5, Successes{Scored: 4, Count: 3}},
	} {
		totals := TotalsFrom(c.before)
		totals.Begin("").Reward(reporting(""), c.above)
		all := totals.Tally()
		require.Equal(t, c.want, all.Successes.OrAboveZero(all.Solved, all.Scored), c.name)
	}
}
