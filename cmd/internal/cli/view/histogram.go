package view

import (
	"fmt"
	"iter"
	"slices"

	"focus/internal/text/figures"
)

// bar is one bar of the histogram of tasks.
type bar struct {
	From, To string
	Tasks    int
	// Height is in percent of the highest bar, and Y is where it starts.
	Height, Y int
	Query     string
}

// bars counts the tasks by their mean reward: one bar for each end of the range, and eight between them.
func bars(tasks iter.Seq[group]) []bar {
	var means []float64
	for t := range tasks {
		if t.Mean != nil {
			means = append(means, *t.Mean)
		}
	}
	if len(means) == 0 {
		return nil
	}
	low, high := slices.Min(means), slices.Max(means)
	if low >= 0 && high <= 1 {
		low, high = 0, 1
	}
	if low == high {
		return []bar{{rewardLabel(low), rewardLabel(low), len(means), 100, 0, meanIs(low)}}
	}
	const inner = 8
	out := make([]bar, inner+2)
	out[0] = bar{From: rewardLabel(low), To: rewardLabel(low), Query: meanIs(low)}
	out[inner+1] = bar{From: rewardLabel(high), To: rewardLabel(high), Query: meanIs(high)}
	edge := func(i int) float64 { return low + (high-low)*float64(i)/inner }
	for i := range inner {
		from, to := ">=", "<"
		if i == 0 {
			from = ">"
		}
		out[i+1] = bar{From: rewardLabel(edge(i)), To: rewardLabel(edge(i + 1)), Query: "mean:" + from + exact(edge(i)) + " mean:" + to + exact(edge(i+1))}
	}
	most := 1
	for _, m := range means {
		at := 0
		switch {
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

// rewardLabel writes a reward at a bar. The ends of the bars must differ, also between 1234 and 1236.
func rewardLabel(x float64) string { return signed(figures.Reward(x)) }

// meanIs finds the tasks with exactly this mean. Without the sign =, a query also finds those that round to it.
func meanIs(x float64) string {
	if x == 0 || x == 1 {
		return "mean:" + exact(x)
	}
	return "mean:=" + exact(x)
}

// exact writes a number so that it can be read back.
func exact(x float64) string { return fmt.Sprintf("%v", x) }
