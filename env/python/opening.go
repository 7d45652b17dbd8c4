package python

import (
	"context"
	"errors"

	"github.com/tidwall/gjson"

	"focus/internal/opening"
	"focus/internal/private"
	"focus/rollout"
)

func (w *World) beforePlainLoops() bool { return private.JobOf(w.host.job).BeforePlainLoops }

// mayBeginEmpty reports whether a task is one that a game has made of a seed, also as a row with "prompt": []. No
// question can be lost there, and released jobs play such games without any first message.
func (w *World) mayBeginEmpty(task rollout.Task) bool {
	return w.loaded.Tasks == "seeds" && (len(task.Row) == 0 || gjson.GetBytes(task.Row, "prompt").Exists())
}

// firstMessages returns the opening of a task, given the worker's answer to `open`.
func (w *World) firstMessages(task rollout.Task, a stepped) ([]rollout.Message, error) {
	last := len(a.Messages) - 1
	if last < 0 && len(task.Messages) == 0 && !w.mayBeginEmpty(task) && !w.beforePlainLoops() {
		return nil, opening.ErrEmpty
	}
	if last < 1 || !a.Written[last].Joins {
		return a.Messages, nil
	}
	prompt := a.Messages[:last]
	// After a system message alone, the observation is the first message of the user. But GRPOTrainer continues
	// even a system message in the column `prompt`, and a class that is written for it must get the same tokens.
	asInTRL := w.loaded.Convention == "trl" && gjson.GetBytes(task.Row, "prompt.0").Exists()
	continues := !opening.OnlySystem(prompt) || asInTRL || w.beforePlainLoops()
	return opening.Of(opening.Parts{Prompt: prompt, Observation: a.Messages[last], Continues: continues}), nil
}

// checkTask tries the first task, and refuses rows without a prompt until `reset` has written one.
func (w *World) checkTask(ctx context.Context, task rollout.Task) error {
	if err := w.try(ctx, task); err != nil {
		return err
	}
	if len(task.Messages) > 0 || len(task.Row) == 0 || w.openingChecked.Load() {
		return nil
	}
	start, err := w.Reset(ctx, task)
	if errors.Is(err, opening.ErrEmpty) {
		return opening.ErrEmpty
	}
	w.openingChecked.Store(true)
	if err == nil {
		return start.Session.Close()
	}
	return ctx.Err() // the rollouts try any other failure again, and report it
}
