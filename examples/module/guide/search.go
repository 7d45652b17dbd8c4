package main

import (
	"context"

	"focus/env/reward"
	"focus/search"
)

// forkAtNotes plays two replies once, and then lets eight branches write their own notes.
func forkAtNotes(_ context.Context, t *search.FuncTree) error {
	trunk := t.Root
	for trunk == t.Root || !trunk.Done() && len(trunk.Messages()) < 6 {
		paths, err := t.Expand(search.Fork{From: trunk.Times(1), Steps: 1}) // one segment
		if err != nil {
			return err
		}
		trunk = paths[0].End()
	}
	_, err := t.Expand(search.Fork{From: trunk.Times(8)})
	return err
}

// brevity takes 0.01 for each reply, however many segments it has.
var brevity = reward.Func("brevity", func(_ context.Context, s reward.Sample) (float64, error) {
	return -0.01 * float64(len(s.Episode().Replies)), nil
})
