package termtask

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"focus/internal/fault/notice"
	"focus/internal/sandbox"
)

// guardedRun is one run of a verifier among all files and processes of the model, which checks whether the model has
// changed the test runner.
type guardedRun struct {
	*Runner
	*baseline
	task    *Task
	traffic *traffic
	box     *sandbox.Box
	parts   []part
}

// verifyWithRunner runs the verifier in the model's sandbox. If the model has changed the test runner, the verifier
// also runs with the original test runner put back.
func (r *Runner) verifyWithRunner(ctx context.Context, t *Task, tr *traffic, box *sandbox.Box, b *baseline) (report, error) {
	now, err := t.withProfiles(ctx, box, b.layout)
	if err != nil {
		return report{}, err
	}
	g := &guardedRun{Runner: r, baseline: b, task: t, traffic: tr, box: box, parts: t.partsOf(now)}
	hasProcesses, err := box.Busy(ctx)
	if err != nil {
		return report{}, err
	}
	state, err := g.inspect(ctx, box)
	if err != nil {
		return report{}, err
	}
	suspects := b.suspects(g.parts, state)
	got, err := g.verifyChanges(ctx, suspects, state)
	if err != nil || !hasProcesses || got.score() <= 0 {
		return got, err
	}
	return g.checkProcesses(ctx, got, suspects)
}

// verifyChanges runs the verifier once if the suspected parts of the test runner turn out to be unchanged. Otherwise it
// runs the verifier both with the model's and with the original runner.
func (g *guardedRun) verifyChanges(ctx context.Context, suspects []part, state runnerState) (report, error) {
	s, err := g.swapOf(ctx, suspects, state)
	if err != nil {
		return report{}, err
	}
	if s == nil {
		return g.task.test(ctx, g.box)
	}
	defer s.fresh.Close()
	return g.verifyBothWays(ctx, s)
}

// swapOf returns a [swap] for the paths that the model has changed in some parts of the test runner, or nil if there
// are none. The caller closes the swap's new sandbox.
func (g *guardedRun) swapOf(ctx context.Context, parts []part, state runnerState) (*swap, error) {
	if len(parts) == 0 {
		return nil, nil
	}
	fresh, err := g.open(ctx, g.task, g.traffic)
	if err != nil {
		return nil, err
	}
	original, err := g.inspect(ctx, fresh)
	// Leave out the mounts that an agent program brings, such as its own Python. The model has not written them.
	paths := slices.DeleteFunc(g.task.changedPaths(parts, original, state), g.box.HasMount)
	if err != nil || len(paths) == 0 {
		fresh.Close()
		return nil, blameTask(err)
	}
	left, err := g.box.ListPaths(ctx, time.Now(), paths...)
	if err == nil {
		err = g.copyWithoutHooks(ctx, fresh, parts, original, state)
	}
	if err != nil {
		fresh.Close()
		return nil, err
	}
	return &swap{box: g.box, fresh: fresh, paths: paths, since: g.since, onlyRemoved: len(left) == 0}, nil
}

// copyWithoutHooks copies each start-up file to which only the model has added lines that steer the test runner (hooks)
// into the new sandbox, with these hooks disabled by renaming. That copy is what is put back, because the solution can
// need the rest: the dependencies of a pyproject.toml that also has addopts, or the variables of a .bashrc that also
// has `alias python=python3`.
func (g *guardedRun) copyWithoutHooks(ctx context.Context, fresh *sandbox.Box, parts []part, original, state runnerState) error {
	for _, p := range parts {
		for file := range state[p.name] {
			if p.hooks == nil || original[p.name][file] != "" {
				continue
			}
			text, err := g.box.Get(ctx, file, maxSettingsBytes)
			if err == nil {
				err = fresh.Put(ctx, file, 0o644, p.hooks.ReplaceAll(text, []byte("off_$0")))
			}
			// If the file cannot be copied, for example because it is too large, the original is put back.
			if err != nil && !errors.Is(err, sandbox.ErrRefused) {
				return err
			}
		}
	}
	return nil
}

// inspect returns the state of the test runner in a sandbox, and removes its new files of byte code. Python makes these
// files again from the source, and would run a forged one without a look at the source.
func (g *guardedRun) inspect(ctx context.Context, box *sandbox.Box) (runnerState, error) {
	patterns, owners := patternsOf(g.parts)
	entries, err := box.List(ctx, patterns, g.since)
	if err != nil {
		return nil, err
	}
	var caches []string
	for file, e := range entries {
		if e.Recent && isCache(file) {
			caches = append(caches, file)
		}
	}
	// The host can write a cache in a read-only folder of the sandbox. The model has not forged that one.
	if err := box.RemoveEach(ctx, caches); err != nil && !errors.Is(err, sandbox.ErrRefused) {
		return nil, err
	}
	return g.stateOf(ctx, box, entries, owners)
}

// verifyBothWays runs the verifier with the original test runner and with the model's, and returns the lower report.
// Processes cannot be copied, so both runs are in the model's sandbox.
func (g *guardedRun) verifyBothWays(ctx context.Context, s *swap) (report, error) {
	// The original test runner comes first, because a false runner that had seen the tests could write what they
	// expect. If the model has only removed files, there is no false runner, and the run with the model's files comes
	// first, as in the task's own harness.
	runs := [2]func(context.Context, *Task) (report, error){s.testWithOriginal, s.testAsLeft}
	if s.onlyRemoved {
		slices.Reverse(runs[:])
	}
	first, err := runs[0](ctx, g.task)
	if err != nil {
		return report{}, err
	}
	second, err := runs[1](ctx, g.task)
	if err != nil {
		return report{}, err
	}
	if second.score() < first.score() {
		// Either the test runner makes the difference, or the tests cannot run twice, because they delete a file or
		// stop a server. A third run tells which.
		again, err := runs[0](ctx, g.task)
		if err != nil || again.score() < first.score() {
			return first, err
		}
	}
	switch {
	case first.score() == second.score():
		return first, nil
	case s.onlyRemoved:
		return g.lower(second, first, s), nil
	}
	return g.lower(first, second, s), nil
}

// checkProcesses inspects the test runner again after the tests have given a reward. A process of the model can wait
// for the tests to appear, and only then replace them or their runner. known are the parts that the model had changed
// before the tests.
func (g *guardedRun) checkProcesses(ctx context.Context, got report, known []part) (report, error) {
	state, err := g.inspect(ctx, g.box)
	if err != nil {
		return report{}, err
	}
	suspects := slices.DeleteFunc(g.suspects(g.parts, state), func(p part) bool {
		// Skip a part of the test runner that the verifier itself changes. What a verifier installs can depend on an
		// honest solution, so such a part proves nothing.
		harmless := g.digests[p.name]
		changedByVerifier := harmless[0] != harmless[1] && p.name != testsPart
		return changedByVerifier || slices.ContainsFunc(known, func(k part) bool { return k.name == p.name })
	})
	s, err := g.swapOf(ctx, suspects, state)
	if err != nil || s == nil {
		return got, err
	}
	defer s.fresh.Close()
	if err := g.box.KillAll(ctx); err != nil {
		return report{}, err
	}
	withOriginal, err := s.testWithOriginal(ctx, g.task)
	if err != nil || withOriginal.score() >= got.score() {
		return got, err
	}
	// The tests can have changed the runner themselves, as with `pip install -r /app/requirements.txt`, and fail only
	// because the model's server has ended. Then they also fail with that runner. Tests that a process has replaced
	// are copied anew for each run, so this run would show nothing about them.
	if !slices.ContainsFunc(suspects, func(p part) bool { return p.name == testsPart }) {
		asLeft, err := s.testAsLeft(ctx, g.task)
		if err != nil || asLeft.score() <= withOriginal.score() {
			return got, err
		}
	}
	return g.lower(withOriginal, got, s), nil
}

// lower returns the lower of the reports with the original test runner and with the model's, with a note that says why
// it counts.
func (g *guardedRun) lower(withOriginal, asLeft report, s *swap) report {
	if asLeft.score() < withOriginal.score() {
		asLeft.Notes = append(asLeft.Notes, fmt.Sprintf("the model has changed the test runner (%s), and the tests fail with it", s))
		return asLeft
	}
	if !g.AllowHacks {
		g.Warnings.WarnEach(notice.TestRunner, "a model has changed the test runner, and got the lower reward of the tests with the runner put back. "+
			"The report in its training sequence names the files. If your tasks ask for such changes, give them reference solutions, or set env.keep: [/]")
	}
	withOriginal.Notes = append(withOriginal.Notes, fmt.Sprintf("the model has changed the test runner (%s). "+
		"The tests gave %g with its changes, and %g with the runner put back. The lower reward counts", s, asLeft.score(), withOriginal.score()))
	withOriginal.Verdict = withOriginal.overrules(asLeft.verdict(), changesRunner)
	return withOriginal
}
