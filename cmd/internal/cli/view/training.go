package view

import (
	"fmt"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// maxStrips is the most links of a curve. More would be too narrow for a click.
const maxStrips = 100

// series names a metric of the batches. weight is the metric by which several batches of one step are averaged.
// withoutDropped is the same metric without the groups that a filter has dropped.
type series struct{ name, metric, weight, withoutDropped string }

// mainSeries are the main numbers of a trainer's batches.
var mainSeries = []series{
	{"Reward by step", "reward/mean_with_dropped", "rollouts", "reward/mean"},
	{"Replayed turns by step", "start/given_turns/mean", "groups", ""},
	{"Length by step", "length/mean", "rollouts", ""},
	{"Staleness by step", "staleness/mean", "groups", ""},
}

// byStep draws them.
func byStep(t rundir.Training) []curve { return drawSteps(t, mainSeries) }

// isShownMetric reports whether a page needs this metric of a batch. The server keeps no others.
func isShownMetric(name string) bool {
	isMain := func(s series) bool { return name == s.metric || name == s.weight || name == s.withoutDropped }
	return slices.ContainsFunc(mainSeries, isMain) || tally.IsMetric(name) || name == rundir.HandOver || name == droppedForZeroVariance
}

// drawSteps draws each series that has two steps or more, with one point for each step.
func drawSteps(t rundir.Training, all []series) (out []curve) {
	for _, c := range all {
		var steps []rundir.Step
		var points []point
		var mean average
		for _, s := range t.Steps {
			value, known := s.Metrics[c.metric]
			if !known {
				continue
			}
			if n := len(steps); n == 0 || steps[n-1].Number != s.Number {
				steps = append(steps, s)
				points = append(points, point{x: float64(s.Number)})
				mean = average{}
			}
			mean.add(value, max(1, s.Metrics[c.weight]))
			points[len(points)-1].y = mean.value
		}
		if len(points) < 2 {
			continue
		}
		drawn := draw(c.name, "", points)
		first := steps[0].Number
		last := steps[len(steps)-1].Number
		if slices.ContainsFunc(steps, func(s rundir.Step) bool {
			return c.withoutDropped != "" && s.Metrics[c.withoutDropped] != s.Metrics[c.metric]
		}) {
			drawn.Note = "with dropped groups"
		}
		drawn.firstStep, drawn.lastStep = float64(first), float64(last)
		drawn.Xs = []string{count(first), count(last)}
		drawn.Strips = strips(steps, points)
		if (first+last)%2 == 0 || last-first > maxStrips {
			drawn.Xs = slices.Insert(drawn.Xs, 1, count((first+last)/2))
		}
		out = append(out, drawn)
	}
	return out
}

// strips divides a curve among its steps, each of which has a point.
func strips(steps []rundir.Step, points []point) (out []strip) {
	first, last := points[0].x, points[len(points)-1].x
	at := func(x float64) float64 { return chartWidth * min(1, max(0, (x-first)/(last-first))) }
	size := (len(steps) + maxStrips - 1) / maxStrips
	for i := 0; i < len(steps); i += size {
		j := min(i+size, len(steps)) - 1
		from, to := steps[i], steps[j]
		s := strip{X: at(points[i].x - 0.5), Width: at(points[j].x+0.5) - at(points[i].x-0.5)}
		s.Title = fmt.Sprintf("step %d, version %s: %s", from.Number, from.Version, label(points[i].y))
		s.Query = fmt.Sprint("step:", from.Number)
		switch {
		case len(from.Taken) == 0: // an older run knows only which weights sampled a rollout
			s.Query = "version:" + dataset.Quoted(string(from.Version))
			s.Title += ". A click lists what this version sampled, because the run does not say what each batch had"
		case i < j:
			s.Title = fmt.Sprintf("steps %d to %d", from.Number, to.Number)
			s.Query = fmt.Sprintf("step:>=%d step:<=%d", from.Number, to.Number)
		}
		out = append(out, s)
	}
	return out
}

// average is a weighted mean.
type average struct{ value, weight float64 }

func (m *average) add(value, weight float64) {
	m.weight += weight
	m.value += (value - m.value) * weight / m.weight
}

// use is what the training did with a tree. HasStep tells an evaluation at step 0 from a tree without a step.
type use struct {
	dataset.Use
	HasStep bool
}

// Use says what the training did with a tree.
func (s *snapshot) Use(tree rollout.TreeID) use {
	u, known := s.Training.Uses[tree]
	return use{u, known && (u.Step > 0 || !u.RolledBack)}
}

// versions names the first and the last weights that sampled a rollout.
func versions(e dataset.Entry) string {
	all := strings.Fields(e.Versions)
	if len(all) > 1 {
		return all[0] + " to " + all[len(all)-1]
	}
	return strings.Join(all, "")
}

// epoch returns the epoch of a draw, from 1. It returns 0 for the first one, and if the draw is no epoch.
func epoch(draw int) int {
	if draw == 0 || draw >= rundir.Epochs {
		return 0
	}
	return draw + 1
}
