package termtask

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/internal/blame"
	"focus/internal/downloads"
)

// runTrial plays the trial of a task. If that fails with old files of the cache, it is played with new ones.
func (r *Runner) runTrial(ctx context.Context, t *Task) (trial, error) {
	tr := &traffic{}
	result, err := r.repeatTrial(ctx, t, tr)
	// Once a trial has passed, rollouts have seen its files, and the later ones must see the same.
	if _, passed := r.needs.Load(t.key); !passed && tr.mayBeOutdated(err) {
		tr.renewal = r.Host.Editions().Newest()
		result, err = r.renewTrial(ctx, t, tr, err)
	}
	if err != nil {
		return trial{}, err
	}
	r.learn(t, tr)
	return result, nil
}

// mayBeOutdated reports whether newer files could cure an error. No request need have failed: pip asks for no
// version that its index lacks.
func (tr *traffic) mayBeOutdated(err error) bool {
	// S3 sends status 403 for a file that was removed.
	failed, _ := errors.AsType[failedDownload](err)
	if blame.Of(err) != blame.Refused && failed.Cause != downloads.Denied {
		return false
	}
	return slices.ContainsFunc(tr.phases, func(p phaseReport) bool { return p.Old })
}

// renewTrial plays a trial in the edition of tr, which the task keeps if it passes. before is the error with the old files.
func (r *Runner) renewTrial(ctx context.Context, t *Task, tr *traffic, before error) (trial, error) {
	result, err := r.repeatTrial(ctx, t, tr)
	if failed, ok := errors.AsType[failedDownload](err); ok {
		// A job with a warm cache needs no network, so one broken task must not make it wait and stop.
		return trial{}, fmt.Errorf("%w. Its downloads may be too old, and could not be renewed (%v)", before, &failed.Failure)
	}
	if err != nil {
		return trial{}, err
	}
	return result, blame.Mark(blame.Outage, r.Host.Editions().Set(t.cacheName(), tr.renewal))
}

// editionOf returns the edition from which all phases of a task download.
func (r *Runner) editionOf(t *Task) downloads.Edition {
	if !r.Host.CanDownload() {
		return 0
	}
	return r.Host.Editions().Of(t.cacheName())
}

func (t *Task) cacheName() string { return fmt.Sprintf("%x", t.key.Bytes()) }
