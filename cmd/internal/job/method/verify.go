package method

import (
	"context"

	"focus/env/python"
	"focus/rollout"
)

// Verify returns an error if a manager, a search or a value model has changed data in its own Python object that a call
// for the task may have read. Call it before the task's group is stored. Only large data needs this check: a worker
// compares small data, and all data of an estimator, after each call.
func (j *Job) Verify(ctx context.Context, task rollout.Task) error {
	for _, f := range j.steerers {
		if !f.hasLargeData.Load() {
			continue
		}
		for _, onWorker := range f.oneTaskPerWorker(task) {
			if err := f.code.Call(ctx, python.MethodCall{Op: "verify", Task: &onWorker}, &struct{}{}); err != nil {
				return err
			}
		}
	}
	return nil
}

// oneTaskPerWorker returns copies of a task whose indexes lead to each Python worker that may have served the task.
func (f *function) oneTaskPerWorker(task rollout.Task) []rollout.Task {
	// Tasks are assigned to the Python workers round-robin, by their index.
	tasks := make([]rollout.Task, max(1, f.workers))
	for i := range tasks {
		tasks[i] = task
		tasks[i].Index += i
	}
	return tasks
}
