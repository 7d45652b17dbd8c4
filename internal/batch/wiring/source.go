package wiring

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
	"slices"

	contexts "focus/context"
	"focus/env"
	"focus/internal/batch/engine"
	"focus/rollout"
)

// DescribeSource sets the fields of a source that follow from the abilities of its probed environment.
func DescribeSource(s *engine.Source, can env.Abilities) {
	s.HasTools = len(can.Tools) > 0 || can.ToolsVary
	s.MultiTurn = s.HasTools || can.Moves && !can.OneMove
	s.Sandboxed = can.Terminal != nil
}

// TraceOf describes what a context manager adds to prompts or changes in them, so that rewards can get the token ids
// without these changes.
func TraceOf(m contexts.Manager) (trace engine.ManagerTrace) {
	for _, each := range contexts.Members(m) {
		if !each.OnlyAppends() {
			trace.Edits = true
		}
	}
	trace.Tools = len(contexts.AbilitiesOf(m).Schemas)
	return trace
}

// DropsRollouts reports whether the package of an environment lets it leave single rollouts without a reward on purpose.
func DropsRollouts(e env.Env) bool {
	d, ok := e.(interface{ DropsRollouts() bool })
	return ok && d.DropsRollouts()
}

// MakeTasks returns count tasks that an environment lists or makes, after the first offset. With a count of 0, it returns
// all that are listed. The environment has List or Task.
func MakeTasks(ctx context.Context, can env.Abilities, seed int64, offset, count int) ([]rollout.Task, error) {
	if can.List != nil {
		rows, err := can.List(ctx, seed, offset, count)
		return slices.Clone(rows), err
	}
	out := make([]rollout.Task, count)
	for i := range out {
		out[i] = can.Task(seed, offset+i)
	}
	return out, nil
}

// HashOf returns the SHA-256 of the ids, seeds, ground truths, metadata and rows of the tasks.
func HashOf(tasks iter.Seq[rollout.Task]) string {
	h := sha256.New()
	for t := range tasks {
		_, _ = fmt.Fprintf(h, "%q %d %d %d %d\n", t.ID, t.Seed, len(t.Truth), len(t.Meta), len(t.Row)) // writing to a hash never fails
		for _, b := range [][]byte{t.Truth, t.Meta, t.Row} {
			h.Write(b)
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}
