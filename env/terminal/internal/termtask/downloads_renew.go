package termtask

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/internal/client/downloads"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
)

// runTrial runs a task without the model, to check that it works. If old files in the download cache may harm the task,
// it runs the task again with new ones.
func (r *Runner) runTrial(ctx context.Context, t *Task) (trial, error) {
	tr := &traffic{}
	result, err := r.repeatTrial(ctx, t, tr)
	// Once a task's trial run has passed, rollouts have seen its downloaded files, and later rollouts must see the
	// same.
	_, passed := r.needs.Load(t.key)
	switch {
	case passed:
	case tr.mayBeOutdated(err):
		result, err = r.renewTrial(ctx, t, tr, err)
	case err == nil && t.solve == nil && tr.hasAnswers() && !r.Host.Editions().Has(t.cacheName()):
		result, err = r.chooseEdition(ctx, t, tr, result)
	}
	if err != nil {
		return trial{}, err
	}
	r.learn(t, tr)
	return result, nil
}

// mayBeOutdated reports whether newer files in the download cache could cure an error. No request need have failed: pip
// asks for no version that its index lacks.
func (tr *traffic) mayBeOutdated(err error) bool {
	// S3 sends status 403 for a file that was removed.
	failed, _ := errors.AsType[failedDownload](err)
	if blame.Of(err) != blame.Refused && failed.Cause != downloads.Denied {
		return false
	}
	return tr.hasOldAnswers()
}

func (tr *traffic) hasAnswers() bool {
	return slices.ContainsFunc(tr.phases, func(p phaseReport) bool { return len(p.Answered) > 0 })
}

func (tr *traffic) hasOldAnswers() bool {
	return slices.ContainsFunc(tr.phases, func(p phaseReport) bool { return p.Old })
}

// chooseEdition gives fresh downloads to a task that has no reference solution and is new to the download cache. With
// old files, its trial run would pass even if `pip install x==2` finds no such version in an old index, and then each
// rollout would get 0.
func (r *Runner) chooseEdition(ctx context.Context, t *Task, tr *traffic, first trial) (trial, error) {
	if !tr.hasOldAnswers() {
		return first, r.setEdition(t, r.editionOf(t))
	}
	old := *tr
	result, err := r.renewTrial(ctx, t, tr, unusable("the task has no reference solution"))
	if blame.Of(err) != blame.Refused {
		return result, err
	}
	// Go on with the old files in the cache. They may be all that there is, as on a machine without a network.
	r.Warnings.WarnEach(notice.TaskUnchecked, "some tasks without a reference solution use the downloads of an earlier job, which could not be renewed. "+
		"If all rollouts of such a task get 0, look for a missing package in the output of its tests")
	*tr = old
	return first, nil
}

// renewTrial repeats a task's trial run on a later edition of the download cache, which the task keeps if the run
// passes. before is the error with the old files.
func (r *Runner) renewTrial(ctx context.Context, t *Task, tr *traffic, before error) (trial, error) {
	tr.renewal = r.Host.Editions().Renewal(t.cacheName())
	result, err := r.repeatTrial(ctx, t, tr)
	if err == nil {
		return result, r.setEdition(t, tr.renewal)
	}
	// Ignore the error: without this record, the next job only fetches more.
	_ = r.Host.Editions().SetFailed(t.cacheName(), tr.renewal)
	if failed, ok := errors.AsType[failedDownload](err); ok && failed.Cause != downloads.Busy && failed.Cause != downloads.Storage {
		// A job with a warm cache needs no network, so one broken task must not make it wait and stop.
		// Status 503 and a full disk are no signs of such a job, and stay outages.
		return trial{}, fmt.Errorf("%w. Its downloads may be too old, and could not be renewed (%v)", before, &failed.Failure)
	}
	return trial{}, err
}

func (r *Runner) setEdition(t *Task, edition downloads.Edition) error {
	return blame.Mark(blame.Outage, r.Host.Editions().Set(t.cacheName(), edition))
}

// editionOf returns the edition of the download cache from which all phases of a task download.
func (r *Runner) editionOf(t *Task) downloads.Edition {
	if !r.Host.CanDownload() {
		return 0
	}
	return r.Host.Editions().Of(t.cacheName())
}

func (t *Task) cacheName() string { return fmt.Sprintf("%x", t.key.Bytes()) }
