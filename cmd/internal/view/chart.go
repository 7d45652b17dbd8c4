package view

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/rundir"
)

// Size of a curve in its own units; the page scales it.
const (
	chartWidth  = 300
	chartHeight = 64
)

// curve is a number over the time of a run.
type curve struct {
	Name, Mean, Top string
	// Line has the points of an SVG polyline, and Area those of the surface below it.
	Line, Area string
	From, To   string
}

// curves draws the progress of a run. It returns nil if there are not enough points.
func curves(list []rundir.Progress) []curve {
	if len(list) < 3 {
		return nil
	}
	// Rates are those of a twentieth of the run, so that they do not jump.
	span := max(1, len(list)/20)
	rate := func(of func(p rundir.Progress) float64, over func(p rundir.Progress) float64) []point {
		var out []point
		for i := span; i < len(list); i++ {
			if d := over(list[i]) - over(list[i-span]); d > 0 {
				out = append(out, point{list[i].Elapsed, (of(list[i]) - of(list[i-span])) / d})
			}
		}
		return out
	}
	elapsed := func(p rundir.Progress) float64 { return p.Elapsed }
	var out []curve
	for _, c := range []struct {
		name, unit string
		of, over   func(p rundir.Progress) float64
	}{
		{"Mean reward", "", func(p rundir.Progress) float64 { return p.Reward }, func(p rundir.Progress) float64 { return float64(p.Scored) }},
		{"Sampled tokens", "/s", func(p rundir.Progress) float64 { return float64(p.Tokens) }, elapsed},
		{"Finished rollouts", "/s", func(p rundir.Progress) float64 { return float64(p.Finished) }, elapsed},
	} {
		last := list[len(list)-1]
		if points := rate(c.of, c.over); len(points) > 1 {
			out = append(out, draw(c.name, c.unit, c.of(last)/c.over(last), points))
		}
	}
	return out
}

type point struct{ x, y float64 }

func draw(name, unit string, mean float64, points []point) curve {
	low, high := 0.0, 0.0
	for _, p := range points {
		low, high = min(low, p.y), max(high, p.y)
	}
	if high == low {
		high = low + 1
	}
	first, last := points[0], points[len(points)-1]
	var line strings.Builder
	for _, p := range points {
		x := chartWidth * (p.x - first.x) / max(1e-9, last.x-first.x)
		fmt.Fprintf(&line, "%.1f,%.1f ", x, chartHeight-2-(chartHeight-4)*(p.y-low)/(high-low))
	}
	text := strings.TrimSpace(line.String())
	return curve{
		Name: name, Mean: rounded(mean) + unit, Top: rounded(high) + unit, Line: text,
		Area: fmt.Sprintf("0,%d %s %d,%d", chartHeight, text, chartWidth, chartHeight), From: took(first.x), To: took(last.x),
	}
}

func rounded(x float64) string {
	if x >= 1000 {
		return count(int(math.Round(x)))
	}
	return short(x)
}

// bar is one bar of the histogram of tasks.
type bar struct {
	From, To string
	Tasks    int
	// Height is in percent of the highest bar, and Y is where it starts.
	Height, Y int
	Query     string
}

// bars counts the tasks by their mean reward: one bar for each end of the range, and eight between them.
func bars(tasks []dataset.TaskLine) []bar {
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t dataset.TaskLine) bool { return t.Mean == nil })
	low, high := math.Inf(1), math.Inf(-1)
	for _, t := range tasks {
		low, high = min(low, *t.Mean), max(high, *t.Mean)
	}
	if len(tasks) == 0 {
		return nil
	}
	if low >= 0 && high <= 1 {
		low, high = 0, 1
	}
	if low == high {
		return []bar{{short(low), short(low), len(tasks), 100, 0, "mean:" + exact(low)}}
	}
	const inner = 8
	out := make([]bar, inner+2)
	out[0] = bar{From: short(low), To: short(low), Query: "mean:" + exact(low)}
	out[inner+1] = bar{From: short(high), To: short(high), Query: "mean:" + exact(high)}
	edge := func(i int) float64 { return low + (high-low)*float64(i)/inner }
	for i := range inner {
		from, to := ">=", "<"
		if i == 0 {
			from = ">"
		}
		out[i+1] = bar{From: short(edge(i)), To: short(edge(i + 1)), Query: "mean:" + from + exact(edge(i)) + " mean:" + to + exact(edge(i+1))}
	}
	most := 1
	for _, t := range tasks {
		at := 0
		switch m := *t.Mean; {
		case m == high:
			at = inner + 1
		case m > low:
			at = 1
			for at < inner && m >= edge(at) {
				at++
			}
		}
		out[at].Tasks++
		most = max(most, out[at].Tasks)
	}
	for i := range out {
		if out[i].Tasks > 0 {
			out[i].Height = max(3, 100*out[i].Tasks/most)
		}
		out[i].Y = 100 - out[i].Height
	}
	return out
}

// exact writes a number so that it can be read back.
func exact(x float64) string { return fmt.Sprintf("%v", x) }
