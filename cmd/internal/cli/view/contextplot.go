package view

import (
	"fmt"
	"slices"

	"focus/dataset"
)

// minPlotted is the fewest points of a rollout without folds that are worth a plot.
const minPlotted = 3

// maxPlotMarks is the most turns, and the most folds, that a plot marks.
const maxPlotMarks = 60

// contextPlot is the length of the context over the turns of a rollout.
type contextPlot struct {
	curve
	Longest int
	// Turns has marks for the turns of the task, and Folds for the folds. FoldCount also counts those without a mark.
	Turns, Folds []plotMark
	FoldCount    int
}

// plotMark is a place in a plot that leads to a step.
type plotMark struct {
	X     float64
	Step  int
	Title string
	Link  string
}

// ContextPlot draws the context of the main agent. It returns nil for a short rollout.
func (p rolloutPage) ContextPlot() *contextPlot {
	steps := mainSteps(p.This.Steps)
	var plot contextPlot
	var points []point
	markFolds := func(x float64, step int, folds []dataset.RewriteInfo) {
		for _, r := range folds {
			plot.Folds = append(plot.Folds, plotMark{X: x, Step: step, Title: "fold: " + r.String()})
			if r.Before > 0 && r.After > 0 {
				points = append(points, point{x, float64(r.Before)}, point{x, float64(r.After)})
			}
		}
	}
	for _, st := range steps {
		x := float64(st.Number)
		markFolds(x, st.Number, st.RewritesBefore)
		// The prompt of a fold is not the context of the task.
		if st.Info.Fold == nil {
			tokens := st.Info.At + st.Info.N
			points = append(points, point{x, float64(tokens)})
			plot.Turns = append(plot.Turns, plotMark{X: x, Step: st.Number, Title: fmt.Sprintf("turn %d: %s", st.Number, plural(tokens, "token"))})
			x += 0.5
		}
		markFolds(x, st.Number, st.Rewrites)
	}
	if len(points) < 2 || len(points) < minPlotted && plot.Folds == nil {
		return nil
	}
	plot.FoldCount = len(plot.Folds)
	plot.Turns = linkedMarks(plot.Turns, p.Part)
	plot.Folds = linkedMarks(plot.Folds, p.Part)
	plot.draw(points)
	if agent := steps[0].Agent; agent != "" {
		plot.Name += " of " + agent
	}
	return &plot
}

// linkedMarks returns up to maxPlotMarks of the marks, at equal distances, each with its link.
func linkedMarks(all []plotMark, part pagePart) (marks []plotMark) {
	every := (len(all) + maxPlotMarks - 1) / maxPlotMarks
	for i := 0; i < len(all); i += every {
		all[i].Link = part.Link(all[i].Step)
		marks = append(marks, all[i])
	}
	return marks
}

// draw makes the curve, and turns the X of each mark from a turn into a place on it.
func (p *contextPlot) draw(points []point) {
	p.curve = drawAbove(0, "Context length", "", points)
	from, to := points[0].x, points[len(points)-1].x
	p.Xs = []string{fmt.Sprint("turn ", int(from)), fmt.Sprint("turn ", int(to))}
	for _, at := range points {
		p.Longest = max(p.Longest, int(at.y))
	}
	for _, marks := range [][]plotMark{p.Turns, p.Folds} {
		for i := range marks {
			marks[i].X = chartWidth * max(0, min(1, (marks[i].X-from)/max(1e-9, to-from)))
		}
	}
}

// mainSteps returns the steps that the main agent has used. If all agents have names, it takes the first one.
func mainSteps(all []step) []step {
	used := slices.DeleteFunc(slices.Clone(all), func(st step) bool { return st.unused })
	agent := ""
	if len(used) > 0 && !slices.ContainsFunc(used, func(st step) bool { return st.Agent == "" }) {
		agent = used[0].Agent
	}
	return slices.DeleteFunc(used, func(st step) bool { return st.Agent != agent })
}
