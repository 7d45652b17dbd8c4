package batch

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"focus/internal/batch/wiring"
	"focus/rollout"
)

// fillSeed gives a task without a seed the one that it would have in a task file. A task file or the environment may
// have chosen the seed 0 on purpose, so their tasks keep it.
func (f *feed) fillSeed(ctx context.Context, t *rollout.Task) error {
	isOfFile := t.Origin != "" && len(t.Row) > 0
	if t.Seed != 0 || f.isMade || isOfFile {
		return nil
	}
	isMade, err := f.isMadeWithoutSeed(ctx, *t)
	if !isMade {
		t.Seed = rollout.DeriveSeed("task", string(t.ID))
	}
	return wiring.Under("list the tasks of the environment", err)
}

// isMadeWithoutSeed reports whether the environment makes a task with this ID and the seed 0.
func (f *feed) isMadeWithoutSeed(ctx context.Context, t rollout.Task) (bool, error) {
	can, seed := f.run.agent.Env.Abilities(), f.run.agent.Seed
	if can.List == nil {
		if can.Task == nil || t.Index < 0 {
			return false, nil
		}
		made := can.Task(seed, t.Index)
		return made.ID == t.ID && made.Seed == 0, nil
	}
	if f.unseeded == nil {
		all, err := can.List(ctx, seed, 0, 0)
		if err != nil {
			return false, err
		}
		f.unseeded = map[rollout.TaskID]bool{}
		for _, made := range all {
			f.unseeded[made.ID] = made.Seed == 0
		}
	}
	return f.unseeded[t.ID], nil
}

// hashList returns the hash of the listed tasks. Those of Job.Tasks have no row that their prompts follow from, so the
// hash also covers what the model sees of them.
func (f *feed) hashList() (string, error) {
	if f.run.job.Tasks == nil {
		return wiring.HashOf(slices.Values(f.list)), nil
	}
	tasks := slices.Clone(f.list)
	for i, t := range tasks {
		shown, err := json.Marshal([]any{t.Messages, t.Tools, t.Prefill, t.TemplateKwargs, t.Draw})
		if err != nil {
			return "", fmt.Errorf("task %q: %w", t.ID, err)
		}
		tasks[i].Row = append(shown, t.Row...)
	}
	return wiring.HashOf(slices.Values(tasks)), nil
}
