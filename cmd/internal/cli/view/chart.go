package view

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"focus/internal/batch/rundir"
)

// Size of a curve in its own units; the page scales it.
const (
	chartWidth  = 300
	chartHeight = 64
)

// curve is a number over the time or the steps of a run.
type curve struct {
	Name, Last string
	// Note says what the number includes.
	Note string
	// Line has the points of an SVG polyline.
	Line string
	// Xs label the axis below from the left, and Ys the other one from the top, at equal distances.
	Xs, Ys []string
	// Grid has the height of each of Ys.
	Grid   []float64
	Strips []strip
	// Restarts are those between firstStep and lastStep, which are the ends of a curve by step.
	Restarts            []restartMark
	firstStep, lastStep float64
}

const rewardOverTime = "Reward over time"

// strip is a part of a curve that leads to its rollouts.
type strip struct {
	X, Width     float64
	Title, Query string
}

// With less than this, a curve over time shows only which rollouts happened to finish first.
const (
	minSeconds = 10
	minPoints  = 5
	// minScored is the fewest rewards of a run with a curve of them, and minAveraged the fewest of one point.
	minScored   = 100
	minAveraged = 20
)

// curves draws the progress of a run. It leaves out each curve for which the run is too short or too small.
func curves(list []rundir.Progress) []curve {
	if len(list) == 0 || list[len(list)-1].Elapsed < minSeconds {
		return nil
	}
	// Rates are those of a twentieth of the run, so that they do not jump.
	span := max(1, len(list)/20)
	rate := func(of func(p rundir.Progress) float64, over func(p rundir.Progress) float64, least float64) []point {
		var out []point
		for i := span; i < len(list); i++ {
			from := i - span
			if over(list[i]) <= over(list[from]) {
				continue
			}
			for from > 0 && over(list[i])-over(list[from]) < least {
				from--
			}
			if d := over(list[i]) - over(list[from]); d >= least {
				out = append(out, point{list[i].Elapsed, (of(list[i]) - of(list[from])) / d})
			}
		}
		return out
	}
	elapsed := func(p rundir.Progress) float64 { return p.Elapsed }
	var out []curve
	for _, c := range []struct {
		name, unit string
		of, over   func(p rundir.Progress) float64
		// each is the least of over for one point, and all that for the whole run.
		each, all float64
	}{
		{rewardOverTime, "", func(p rundir.Progress) float64 { return p.Reward }, func(p rundir.Progress) float64 { return float64(p.Scored) }, minAveraged, minScored},
		{"Sampled tokens", "/s", func(p rundir.Progress) float64 { return float64(p.Tokens) }, elapsed, 0, 0},
		{"Finished rollouts", "/s", func(p rundir.Progress) float64 { return float64(p.Finished) }, elapsed, 0, 0},
	} {
		if points := rate(c.of, c.over, c.each); len(points) >= minPoints && c.over(list[len(list)-1]) >= c.all {
			drawn := draw(c.name, c.unit, points)
			from := points[0].x
			to := points[len(points)-1].x
			drawn.Xs = []string{took(from), took((from + to) / 2), took(to)}
			out = append(out, drawn)
		}
	}
	return out
}

type point struct{ x, y float64 }

func draw(name, unit string, points []point) curve {
	return drawAbove(points[0].y, name, unit, points)
}

// drawAbove draws a curve whose axis reaches down to low at least.
func drawAbove(low float64, name, unit string, points []point) curve {
	first, last := points[0], points[len(points)-1]
	high := first.y
	for _, p := range points {
		low = min(low, p.y)
		high = max(high, p.y)
	}
	c := curve{Name: name, Last: label(last.y) + unit}
	marks := ticks(low, high)
	low, high = marks[0], marks[len(marks)-1]
	height := func(y float64) float64 { return math.Round(10*chartHeight*(high-y)/(high-low)) / 10 }
	for _, y := range slices.Backward(marks) {
		c.Ys = append(c.Ys, signed(fmt.Sprintf("%.8g", y+0))) // adding 0 turns -0 into 0
		c.Grid = append(c.Grid, height(y))
	}
	var line strings.Builder
	for _, p := range points {
		fmt.Fprintf(&line, "%.1f,%.1f ", chartWidth*(p.x-first.x)/max(1e-9, last.x-first.x), height(p.y))
	}
	c.Line = strings.TrimSpace(line.String())
	return c
}

// ticks returns two to five round numbers at equal distances that enclose low and high.
func ticks(low, high float64) (marks []float64) {
	// The axis of a curve that is nearly constant begins at 0, so that its noise does not look like a change.
	if high-low <= 1e-4*math.Abs(high) {
		low = min(0, low)
		high = max(0, high)
	}
	// A metric such as a probability can be too small for a power of ten below it.
	if high-low < 1e-300 {
		high++
	}
	power := math.Pow10(int(math.Floor(math.Log10((high - low) / 3))))
	step := power
	for _, factor := range []float64{1, 2, 5, 10} {
		step = factor * power
		if 3*step >= high-low {
			break
		}
	}
	// The margin keeps a value that is round but for its last bit from adding a tick.
	for i := math.Floor(low/step + 1e-9); i <= math.Ceil(high/step-1e-9); i++ {
		marks = append(marks, i*step)
	}
	return marks
}

// label writes a number of a chart.
func label(x float64) string {
	if math.Abs(x) >= 999.5 {
		return signed(count(int64(math.Round(x))))
	}
	return signed(short(x))
}

// signed gives a number a minus sign, which cannot be taken for a dash.
func signed(number string) string {
	if digits, negative := strings.CutPrefix(number, "-"); negative {
		return "−" + digits
	}
	return number
}
