package view

import (
	"fmt"
	"slices"
)

// maxHeldOut is the most sets of held-out tasks that a page draws.
const maxHeldOut = 6

// heldOut is the success on one set of held-out tasks, by step.
type heldOut struct {
	First, Last heldOutPoint
	// Points has one evaluation for each step, in their order.
	Points []heldOutPoint
	// Curve is nil if there is only one point.
	Curve *curve
}

// heldOutPoint is an evaluation. X and Y are its place in the chart, and Low and High the ends of its error bar.
type heldOutPoint struct {
	evaluation
	X, Y, Low, High float64
}

// Margin writes the standard error, if there is one.
func (p heldOutPoint) Margin() string {
	if p.StdErr == nil {
		return ""
	}
	return fmt.Sprintf("± %.1f", 100**p.StdErr)
}

// Stored returns the evaluations whose rollouts are kept.
func (h heldOut) Stored() []heldOutPoint {
	return slices.DeleteFunc(slices.Clone(h.Points), func(p heldOutPoint) bool { return !p.Kept })
}

// Ends returns the first and the last of Stored, or nil if there are not two to compare.
func (h heldOut) Ends() *[2]heldOutPoint {
	stored := h.Stored()
	if len(stored) < 2 {
		return nil
	}
	return &[2]heldOutPoint{stored[0], stored[len(stored)-1]}
}

// heldOutOf groups evaluations by their tasks. If there are too many sets, it keeps those that were evaluated
// most often, and counts the others.
func heldOutOf(all []evaluation) (sets []heldOut, more int) {
	index := map[string]int{}
	for _, e := range all {
		if e.Success == nil {
			continue // no rollout has a reward, and that is no 0
		}
		if _, known := index[e.Set]; !known {
			index[e.Set] = len(sets)
			sets = append(sets, heldOut{})
		}
		h := &sets[index[e.Set]]
		// A trainer that was started again can evaluate a step twice. The later result counts.
		h.Points = slices.DeleteFunc(h.Points, func(p heldOutPoint) bool { return p.Step == e.Step })
		h.Points = append(h.Points, heldOutPoint{evaluation: e})
	}
	slices.SortStableFunc(sets, func(a, b heldOut) int { return len(b.Points) - len(a.Points) })
	shown := sets[:min(len(sets), maxHeldOut)]
	for i := range shown {
		shown[i].draw()
	}
	return shown, len(sets) - len(shown)
}

func (h *heldOut) draw() {
	slices.SortFunc(h.Points, func(a, b heldOutPoint) int { return a.Step - b.Step })
	h.First, h.Last = h.Points[0], h.Points[len(h.Points)-1]
	if len(h.Points) < 2 {
		return
	}
	// The axis is always that of 0 to 100 %, so that noise does not look like progress.
	height := func(share float64) float64 { return chartHeight * (1 - min(1, max(0, share))) }
	h.Curve = &curve{
		Ys:   []string{"100 %", "75 %", "50 %", "25 %", "0 %"},
		Grid: []float64{0, height(0.75), height(0.5), height(0.25), chartHeight},
		Xs:   []string{"step " + count(h.First.Step), "step " + count(h.Last.Step)},
	}
	h.Curve.firstStep, h.Curve.lastStep = float64(h.First.Step), float64(h.Last.Step)
	for i := range h.Points {
		p := &h.Points[i]
		margin := 0.0
		if p.StdErr != nil {
			margin = *p.StdErr
		}
		p.X = chartWidth * float64(p.Step-h.First.Step) / float64(h.Last.Step-h.First.Step)
		p.Y = height(*p.Success)
		p.Low, p.High = height(*p.Success-margin), height(*p.Success+margin)
		h.Curve.Line += fmt.Sprintf("%.1f,%.1f ", p.X, p.Y)
	}
}
