package termtask

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/sandbox"
)

// verifiesCopy reports whether the verifier runs in a new sandbox, and not in the model's own.
func (r *Runner) verifiesCopy(t *Task) bool {
	// A test of the model's shell, such as one for an exported variable, cannot run on a copy.
	keepsSome := len(r.Keep) > 0 && !slices.Contains(r.Keep, "/") && !t.sameShell
	return keepsSome || t.copySources != nil || t.verifier != nil
}

// protectsRunner reports whether a test runner that the model has changed is put back.
func (r *Runner) protectsRunner(t *Task) bool { return len(r.Keep) == 0 && !r.verifiesCopy(t) }

// Verify scores a sandbox of a task, which must be [Task.Scored]. It may end the processes there and put
// the tests there, so nobody can go on in it. An error is never the model's fault.
func (r *Runner) Verify(ctx context.Context, t *Task, box *sandbox.Box) (Verdict, error) {
	result, err := r.cachedTrial(ctx, t)
	if err != nil {
		return Verdict{}, err
	}
	// Find the model's Python files before the tests run. Afterwards, the files of the verifier would be among them.
	files, err := result.sources.find(ctx, box)
	if err != nil {
		return Verdict{}, err
	}
	got, err := r.unlessOutage(ctx, t, box, result, func(tr *traffic) (report, error) {
		return r.verify(ctx, t, tr, box, result.baseline)
	})
	if err == nil {
		got, err = hackSearch{Runner: r, task: t, reference: result}.catch(ctx, box, files, got)
	}
	if errors.Is(err, errSeveralNumbers) {
		r.leaveOut(t, err)
		return Verdict{}, err
	}
	if blame.Of(err) == blame.Refused {
		// The task has passed its trial run, so it is not at fault, and another try can work.
		return Verdict{}, errors.New(err.Error())
	}
	if err != nil {
		return Verdict{}, err
	}
	got.Verdict = r.settleHack(got.Verdict)
	if got.Reason != "" {
		r.Warnings.WarnEach(notice.NoVerdict, "some rollouts got 0 because the verifier gave no reward, as after a time limit or with the value nan. The report in each training sequence says why")
	}
	return got.verdict(), nil
}

// unlessOutage returns the report of verify, or an error if an outage may have lowered it.
func (r *Runner) unlessOutage(ctx context.Context, t *Task, box *sandbox.Box, first trial, verify func(*traffic) (report, error)) (report, error) {
	got, err := r.judgeDownloads(ctx, t, box, verify)
	if err == nil && (len(r.Host.Command) > 0 || t.rented) && got.suggestsOutage() {
		err = r.checkOutage(ctx, t, first)
	}
	return got, err
}

// checkOutage returns an error if the network of sandbox.command or sandbox.harbor has worked in the task's trial run
// and is down now. A new trial run tells that from a model that broke the network, or only printed such words.
func (r *Runner) checkOutage(ctx context.Context, t *Task, first trial) error {
	again, err := r.runTrial(ctx, t)
	if err == nil && again.suggestsOutage && !first.suggestsOutage {
		return fmt.Errorf("the verifier finds no network, also in an untouched sandbox: %s", tail(again.verdict.Output, quoteBytes))
	}
	return err
}

// verify runs the verifier on the model's work. b is the baseline of the test runner, or nil if the runner is not
// protected.
func (r *Runner) verify(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box, b *baseline) (got report, err error) {
	if r.verifiesCopy(t) {
		got, err = r.verifyCopy(ctx, t, tr, box)
	} else {
		got, err = r.testLinked(ctx, t, tr, box, func() (report, error) { return r.verifyInPlace(ctx, t, tr, box, b) })
	}
	return blameModel(ctx, got, err)
}

func (r *Runner) verifyInPlace(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box, b *baseline) (report, error) {
	switch {
	case b != nil:
		return r.verifyWithRunner(ctx, t, tr, box, b)
	case len(r.Keep) > 0:
		return t.verifyWithCleanTests(ctx, box)
	}
	return t.test(ctx, box)
}

// blameModel turns an error that a program in the sandbox can have caused into the Reason of the report.
func blameModel(ctx context.Context, got report, err error) (report, error) {
	if causedInSandbox(err) && ctx.Err() == nil {
		// The task's trial run has shown that the verifier works, so the model is the cause, for example with `rm -rf
		// /testbed`. As an error, this rollout would get no reward, and destroying a sandbox would cost the model
		// nothing.
		got.Reason = tail(err.Error(), 2*quoteBytes)
		return got, nil
	}
	return got, err
}

func (r *Runner) verifyCopy(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box) (report, error) {
	if t.verifier != nil {
		return r.verifySeparately(ctx, t, tr, box)
	}
	// A process of the model could change the files while they are copied.
	if err := box.KillAll(ctx); err != nil {
		return report{}, err
	}
	test := func(prepare func(fresh *sandbox.Box) error) (report, error) {
		fresh, err := r.open(ctx, t, tr)
		if err != nil {
			return report{}, err
		}
		defer fresh.Close()
		if err := prepare(fresh); err != nil {
			return report{}, err
		}
		return r.testLinked(ctx, t, tr, fresh, func() (report, error) { return t.test(ctx, fresh) })
	}
	if t.copySources != nil {
		return t.copySources(ctx, box, test)
	}
	return test(func(fresh *sandbox.Box) error { return copyPaths(ctx, box, fresh, r.Keep) })
}

// verifyWithCleanTests runs the verifier of `keep: [/]`, which trusts all files of the model except the files in
// /tests.
func (t *Task) verifyWithCleanTests(ctx context.Context, box *sandbox.Box) (report, error) {
	// A simple row brings no folder of tests, so a /tests there is the work of its setup or of the model.
	if t.Kind != Row {
		// The model could leave a /tests/conftest.py or /conftest.py that makes every test pass. The first is removed.
		// With this setup.cfg, pytest reads no conftest.py and no settings above the tests. A pytest.ini of the
		// task still counts, because setup.cfg comes last in pytest's order.
		err := errors.Join(box.Remove(ctx, testsDir), box.Put(ctx, testsDir+"/setup.cfg", 0o644, []byte("[tool:pytest]\n")))
		if err != nil {
			return report{}, err
		}
	}
	return t.test(ctx, box)
}
