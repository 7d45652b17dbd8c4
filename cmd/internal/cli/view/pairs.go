package view

import "html/template"

// stepPair has the steps with the same place in two rollouts or edges. A step is nil if its side has ended before.
type stepPair struct {
	This, Beside *step
	// Two says that there are two sides, and Ended is shown in place of a missing step.
	Two   bool
	Ended string
	// Number is that of This, also if it has ended.
	Number int
	// DiffID is set if the whole step stands for the first difference, because its tokens are not shown.
	DiffID string
}

// pairing puts the steps of two sides next to each other.
type pairing struct {
	this, beside []step
	two          bool
	ended        string
	// diffID is the [stepPair].DiffID of the step with the number diffTurn.
	diffID   string
	diffTurn int
}

// items returns the pairs. A step is completed only when its pair is written.
func (p pairing) items() items {
	first := 1
	if len(p.this) > 0 {
		first = p.this[0].Number
	}
	return items{name: "turns", id: "t", first: first, count: max(len(p.this), len(p.beside)), render: func(i int) (template.HTML, error) {
		pair := stepPair{This: completed(p.this, i), Beside: completed(p.beside, i), Two: p.two, Ended: p.ended, Number: first + i}
		if pair.Number == p.diffTurn {
			pair.DiffID = p.diffID
		}
		return fragment("pair", pair)
	}}
}

// completed returns a step with its texts, or nil if there are fewer steps.
func completed(steps []step, i int) *step {
	if i >= len(steps) {
		return nil
	}
	st := steps[i]
	st.complete(&st)
	return &st
}
