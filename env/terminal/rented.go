package terminal

import (
	"context"

	"focus/env/terminal/internal/termtask"
	"focus/rollout"
)

// rented reports whether the job gets its sandboxes from a provider, through sandbox.harbor.
func (e *Env) rented() bool { return e.job.Sandbox.Harbor != nil }

func (e *Env) parse(task rollout.Task) (*termtask.Task, error) {
	if e.rented() {
		return termtask.ReadRented(task)
	}
	return termtask.Read(task)
}

// startBox gives the workspace a sandbox after the setup of its task, and reports whether no process lives in it.
//
// A rented sandbox costs money and counts for a quota also while it waits for the model. So it holds a slot of
// [Config].Parallel until it ends.
func (w *workspace) startBox(ctx context.Context, g *group) (idle bool, err error) {
	e := w.env
	if e.rented() {
		if err := e.slots.Acquire(ctx, 1); err != nil {
			return false, err
		}
	}
	box, idle, err := g.start(ctx)
	if err != nil {
		e.releaseRented()
		return false, err
	}
	w.box = box
	return idle, nil
}

// releaseRented gives back the slot of [Config].Parallel that [workspace.startBox] has taken for a rented sandbox.
func (e *Env) releaseRented() {
	if e.rented() {
		e.slots.Release(1)
	}
}
