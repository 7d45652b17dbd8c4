package terminal

import (
	"context"
	"errors"
	"strings"

	"focus/env"
	"focus/env/terminal/internal/termtask"
	"focus/internal/fault/secret"
	"focus/internal/sandbox"
	"focus/rollout"
)

// score runs the task's tests, if it has any and the model has not ended the sandbox, and writes the result into the
// last transition. It then closes the sandbox and drops its snapshot.
func (w *workspace) score(ctx context.Context, s env.Session, tr *rollout.Transition) (_ env.Session, _ *rollout.Transition, err error) {
	last := w.at.answer
	task := w.group.task
	if !last.Ended && task.Scored() {
		last, err = w.ask(ctx, func() (answer, error) { return w.env.verify(ctx, task, w.box) }, "tests")
		if err != nil {
			// Tests that could not run say nothing about the model, so there is no score, and not a 0.
			return s, nil, err
		}
	}
	last.writeOutcome(task, tr)
	w.Rest()
	w.Discard()
	return s, tr, nil
}

// verify runs the tests of a task.
func (e *Env) verify(ctx context.Context, t *termtask.Task, box *sandbox.Box) (answer, error) {
	v, err := e.runner.Verify(ctx, t, box)
	for _, note := range v.Notes {
		v.Output = withNote(v.Output, note)
	}
	if v.Reason != "" {
		v.Output = withNote(v.Output, v.Reason)
	}
	a := answer{Outcome: &v.Score, MistakeTurn: v.MistakeTurn, Hack: v.Hack, Text: strings.ToValidUTF8(v.Output, "\uFFFD")}
	if len(v.Parts) > 1 {
		a.Metrics = secret.Of(ctx).HideInMetrics(v.Parts)
	}
	return a, err
}

// writeOutcome copies the result of the tests, or the end of the sandbox, into the last transition of an episode.
func (a answer) writeOutcome(t *termtask.Task, tr *rollout.Transition) {
	// For a task without tests the outcome is nil, and the rewards of the job decide alone.
	tr.Outcome = a.Outcome
	if a.Outcome != nil {
		tr.Report, tr.MistakeTurn = a.Text, a.MistakeTurn
		tr.Metrics = a.Metrics
		tr.Hack = a.Hack
	}
	if !a.Ended {
		return
	}
	tr.Failure = &rollout.Failure{Class: rollout.FailureTask, Cause: causeEnded, Detail: a.Text}
	tr.Report = a.Text
	// The model has ended its sandbox, for example by filling the disk, so no test can run. It gets 0,
	// because it would otherwise learn to destroy a sandbox in which it is about to fail.
	if t.Scored() {
		tr.Outcome = new(0.0)
	}
}

// asAnswer turns an error of the sandbox that the model has caused into an observation for the model. Any other error
// is the infrastructure's.
func asAnswer(a answer, err error) (answer, error) {
	switch {
	case errors.Is(err, sandbox.ErrEnded):
		return answer{Text: "[" + printable([]byte(err.Error())) + "]", Cause: causeEnded, Ended: true}, nil
	case errors.Is(err, sandbox.ErrRefused):
		// A shell has started in this sandbox after its setup, so a command such as `rm /bin/bash` has broken it.
		return answer{Text: "error: " + printable([]byte(err.Error())), Cause: causeNoShell}, nil
	}
	return a, err
}
