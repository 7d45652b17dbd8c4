package termtask

import (
	"context"
	"errors"
	"fmt"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/sandbox"
)

// trial is the result of a task's trial run without the model: with the reference solution, or else on an untouched
// sandbox.
type trial struct {
	verdict        Verdict
	suggestsOutage bool
	// baseline has the harmless states of the test runner. It is nil if a changed test runner is not put back.
	baseline *baseline
	// sources finds the Python files of a solution. writesPython says that the reference solution has written some.
	sources      sourceFinder
	writesPython bool
	// testsRun is the number of tests that the verifier's output says were run, or 0.
	testsRun int
}

// cachedTrial runs the check without the model once for each task, and caches its result or its refusal of the task.
// After an outage, the next call tries again.
func (r *Runner) cachedTrial(ctx context.Context, t *Task) (trial, error) {
	refused := func(err error) bool { return blame.Of(err) == blame.Refused }
	return r.trials.Get(ctx, t.key, func() (trial, error) {
		result, err := r.runTrial(ctx, t)
		result.verdict.Output = "" // drop the output, because a job can keep the results of a million tasks
		return result, err
	}, refused)
}

// playTrial runs the reference solution in a new sandbox, or nothing if there is none, and then the verifier. It
// returns a refusal if the task must not be played.
func (r *Runner) playTrial(ctx context.Context, t *Task, tr *traffic) (trial, error) {
	// The image is made first, so that its files are older than the files that any sandbox writes.
	if _, err := r.Spec(ctx, t); err != nil {
		return trial{}, err
	}
	since := time.Now().Add(-time.Second) // the clock of the file system lags a little
	box, err := r.start(ctx, t, tr)
	if err != nil {
		return trial{}, err
	}
	defer box.Close()
	survey, err := r.survey(ctx, t, box, since)
	if err != nil {
		return trial{}, blameTask(err)
	}
	sources, err := t.newSourceFinder(ctx, box, since)
	if err != nil {
		return trial{}, blameTask(err)
	}
	if err := r.playReference(ctx, t, tr, box); err != nil {
		return trial{}, err
	}
	written, err := sources.find(ctx, box)
	if err != nil {
		return trial{}, err
	}
	if err := survey.look(ctx); err != nil {
		return trial{}, blameTask(err)
	}
	got, err := r.verify(ctx, t, tr, box, nil)
	if err != nil {
		return trial{}, err
	}
	if err := t.checkTrial(got); err != nil {
		return trial{}, err
	}
	b, err := survey.finish(ctx)
	if err != nil {
		return trial{}, blameTask(err)
	}
	return trial{
		verdict: got.verdict(), suggestsOutage: got.suggestsOutage(), baseline: b,
		sources: sources.around(written), writesPython: written != nil, testsRun: testsRun(got.Output),
	}, nil
}

// survey begins the survey of the test runner. It returns nil if the runner is not protected.
func (r *Runner) survey(ctx context.Context, t *Task, box *sandbox.Box, since time.Time) (*runnerSurvey, error) {
	if !r.protectsRunner(t) {
		return nil, nil
	}
	if _, err := box.List(ctx, nil, since); errors.Is(err, sandbox.ErrRefused) {
		// The sandbox's init process does not know this call. Only the focus program in a user's container can be that
		// old.
		r.Warnings.WarnEach(notice.TestRunner, "the focus that sandbox.command starts is older than that of the job, so a test runner that the model changes is not put back")
		return nil, nil
	}
	return surveyRunner(ctx, t, box, since)
}

// checkTrial returns a refusal if the report of a task's trial run shows that the verifier does not work. Such a
// verifier would give 0 to every rollout, right or wrong.
func (t *Task) checkTrial(got report) error {
	switch {
	case t.solve != nil && !got.solved():
		// Refuse the task in either case: the output cannot tell whether the reference solution is wrong or the
		// verifier lacks a tool.
		return unusable("the reference solution gets %s", got)
	case got.Reason != "":
		return unusable("on an untouched sandbox, the verifier gives %s", got)
	}
	// Without a reference solution, a 0 proves nothing. "No module named numpy" can be a fault of the image, or the
	// task.
	return nil
}

func (r *Runner) playReference(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box) error {
	if t.solve == nil {
		return nil
	}
	if err := r.linked(ctx, t, tr, box, referencePhase, func() error { return t.solve(ctx, box) }); err != nil {
		return blameTask(fmt.Errorf("the reference solution: %w", err))
	}
	return nil
}

// admit returns an error unless a task may be played, and tells the user what its trial run without the model has
// shown.
func (r *Runner) admit(ctx context.Context, t *Task) error {
	if !t.Scored() {
		return nil
	}
	if t.Kind == SWE && len(r.Keep) > 0 {
		r.Warnings.WarnEach(notice.KeyUnused, "env.keep does not apply to SWE rows: as in SWE-bench, their tests run in a new sandbox that gets the changes of the repository")
	}
	_, err := r.cachedTrial(ctx, t)
	if blame.IsBadTask(err) {
		r.leaveOut(t, err)
	}
	if err == nil && t.solve == nil {
		r.Warnings.WarnEach(notice.TaskUnchecked, "some tasks have no reference solution, so nothing could check that a right solution gets 1 there. "+
			"If all rollouts of such a task get 0, read the output of its tests in `focus view`")
	}
	return err
}

// Check returns an error unless the reference solution gets 1, and doing nothing gets 0. solved says that there is a
// reference solution. An error about the task has the mark [blame.Refused].
func (r *Runner) Check(ctx context.Context, t *Task) (solved bool, err error) {
	var result trial
	if t.Scored() {
		// The trial run without the model comes first, because it shows which downloads the setup needs.
		result, err = r.cachedTrial(ctx, t)
		if err != nil {
			return false, err
		}
	}
	box, err := r.start(ctx, t, &traffic{})
	if err != nil {
		return false, err
	}
	defer box.Close()
	if !t.Scored() {
		return false, nil
	}
	if t.solve == nil {
		// Without a reference solution, the trial run has already verified an untouched sandbox.
		return false, checkUntouched(result.verdict)
	}
	untouched, err := r.Verify(ctx, t, box)
	if err != nil {
		return true, err
	}
	return true, checkUntouched(untouched)
}

// checkUntouched refuses a task that rewards a sandbox in which nothing was done.
func checkUntouched(v Verdict) error {
	if v.Score != 0 {
		return unusable("doing nothing gets %g", v.Score)
	}
	return nil
}
