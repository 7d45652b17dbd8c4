package view

import (
	"cmp"
	"maps"
	"slices"

	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
)

// maxMetricCurves is the most curves of what the rewards and the environment report.
const maxMetricCurves = 24

// droppedForZeroVariance is the metric that counts the groups which the filter has dropped for a batch.
const droppedForZeroVariance = "dropped/zero_spread"

// Means returns what the rewards and the environment have reported in the whole run.
func (p *runPage) Means() (out []tally.Mean) {
	if p.Run.Restarts() > 0 {
		return nil // metrics.jsonl also counts the steps that were undone
	}
	rewards := p.Run.Last.Rewards
	for _, name := range slices.Sorted(maps.Keys(rewards)) {
		// The page has the value of a single reward already.
		if r := rewards[name]; len(rewards) > 1 && r.Scored > 0 {
			out = append(out, tally.Mean{Name: "rewards/" + name, Value: r.Sum / float64(r.Scored), Rollouts: r.Scored})
		}
	}
	return append(out, p.Run.Last.Means()...)
}

// metricsByStep draws the same by step. It takes the metrics that most batches have, and counts the others.
func metricsByStep(t rundir.Training, rewards map[string]tally.RewardCount) (drawn []curve, more int) {
	batches := map[string]int{}
	filtered := false
	for _, s := range t.Steps {
		filtered = filtered || s.Metrics[droppedForZeroVariance] > 0
		for name := range s.Metrics {
			if tally.IsMetric(name) {
				batches[name]++
			}
		}
	}
	if len(rewards) == 1 {
		for name := range rewards {
			delete(batches, "rewards/"+name)
		}
	}
	names := slices.SortedFunc(maps.Keys(batches), func(a, b string) int {
		return cmp.Or(batches[b]-batches[a], tally.CompareMetrics(a, b))
	})
	var chosen []series
	for _, name := range names[:min(len(names), maxMetricCurves)] {
		chosen = append(chosen, series{name: name, metric: name, weight: "rollouts"})
	}
	drawn = drawSteps(t, chosen)
	if filtered {
		for i := range drawn {
			drawn[i].Note = "without dropped groups"
		}
	}
	return drawn, len(names) - len(chosen)
}
