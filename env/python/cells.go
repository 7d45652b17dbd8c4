package python

import (
	"context"

	"focus/rollout"
)

// cellsAnswer is the answer to the frame `cells`.
type cellsAnswer struct {
	// Typed says that a parameter of the code has a type hint which allows no text.
	Typed bool
}

// checkCells refuses a row of a CSV file if a cell does not fit the type hint of its parameter in the code that was
// loaded as fn.
func (k *code) checkCells(ctx context.Context, fn string, t rollout.Task) error {
	if !t.Original.Cells || k.takesTexts.Load() {
		return nil
	}
	row := sample{
		Row: columns(t), Truth: truth(t), TruthColumn: t.Original.TruthColumn,
		Absent: absentColumns(t), Empty: t.Original.Empty, Cells: true,
	}
	c, err := frame{Op: "cells", Fn: fn, Samples: []sample{row}}.call(importLimit, rowOf(t))
	if err != nil {
		return err
	}
	var a cellsAnswer
	if err := k.host.do(ctx, c, &a); err != nil {
		return k.marked(err, nil)
	}
	k.takesTexts.Store(!a.Typed)
	return nil
}
