package method

import (
	"context"

	"focus/env/python"
	"focus/rollout"
)

// Verify returns an error if a call for the task may have read data that a manager, a search or a value model has
// changed in its object. Call it before the task's group is stored. Only large data needs it: a worker compares
// small data after each call, and all data of an estimator.
func (j *Job) Verify(ctx context.Context, task rollout.Task) error {
	for _, f := range j.steerers {
		if !f.hasLargeData.Load() {
			continue
		}
		for _, home := range f.homesOf(task) {
			if err := f.code.Call(ctx, python.MethodCall{Op: "verify", Task: &home}, &struct{}{}); err != nil {
				return err
			}
		}
	}
	return nil
}

// homesOf returns a task for each worker that may have served this one.
func (f *function) homesOf(task rollout.Task) []rollout.Task {
	// Tasks go to the workers in turn, by their index.
	homes := make([]rollout.Task, max(1, f.workers))
	for i := range homes {
		homes[i] = task
		homes[i].Index += i
	}
	return homes
}
