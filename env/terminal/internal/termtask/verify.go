package termtask

import (
	"context"
	"errors"
	"slices"

	"focus/internal/blame"
	"focus/internal/sandbox"
)

// scope is what the verifier gets of the model's sandbox. The zero value is all files and processes.
type scope struct {
	// paths are copied into a new sandbox, and nothing else.
	paths []string
	// filesOnly ends the processes first.
	filesOnly bool
}

// verifiesCopy reports whether the verifier runs in a new sandbox, and not in the model's own.
func (t *Task) verifiesCopy(s scope) bool { return s.paths != nil || t.copySources != nil }

// Verify scores a sandbox of a task, which must be [Task.Scored]. It may end the processes there and put
// the tests there, so nobody can go on in it. An error is never the model's fault.
func (r *Runner) Verify(ctx context.Context, t *Task, box *sandbox.Box) (Verdict, error) {
	result, err := r.cachedTrial(ctx, t)
	if err != nil {
		return Verdict{}, err
	}
	if t.verifiesCopy(result.scope) {
		// A process of the model could change the files while they are copied. If the model has ended its
		// sandbox, the copy fails too, and that gives the score 0.
		if err := box.KillAll(ctx); err != nil && !causedInSandbox(err) {
			return Verdict{}, err
		}
	}
	got, err := r.verify(ctx, t, box, result.scope)
	if err == nil && len(r.Host.Command) > 0 && got.suggestsOutage() {
		// A container of sandbox.command can have a network, which worked in the trial and may be down now.
		// A new trial tells that outage from a model that broke the network, or only printed such words.
		_, err = r.runTrial(ctx, t)
	}
	if err != nil {
		return Verdict{}, blame.Mark(blame.Infrastructure, err)
	}
	return got.verdict(), nil
}

// suggestsOutage reports whether the verifier complained of the network, and neither gave 1 nor ran tests.
func (r report) suggestsOutage() bool {
	return !r.solved() && !r.testsRan() && noNetwork.MatchString(r.Output)
}

// verify runs the verifier. An error that a program in the sandbox can have caused becomes the Reason of the report.
func (r *Runner) verify(ctx context.Context, t *Task, box *sandbox.Box, s scope) (got report, err error) {
	if t.verifiesCopy(s) {
		got, err = r.verifyCopy(ctx, t, box, s.paths)
	} else {
		got, err = t.verifyInPlace(ctx, box, s)
	}
	if causedInSandbox(err) && ctx.Err() == nil {
		// The trial has shown that the verifier works, so the model is the cause, for example with `rm -rf /testbed`.
		// As an error, this rollout would get no reward, and destroying a sandbox would cost the model nothing.
		got.Reason = tail(err.Error(), 2*quoteBytes)
		return got, nil
	}
	return got, err
}

func (r *Runner) verifyCopy(ctx context.Context, t *Task, box *sandbox.Box, paths []string) (report, error) {
	fresh, err := r.open(ctx, t)
	if err != nil {
		return report{}, err
	}
	defer fresh.Close()
	var notes []string
	if t.copySources != nil {
		notes, err = t.copySources(ctx, box, fresh)
	} else {
		err = copyPaths(ctx, box, fresh, paths)
	}
	if err != nil {
		return report{}, err
	}
	got, err := t.test(ctx, fresh)
	got.Notes = append(notes, got.Notes...)
	return got, err
}

// verifyInPlace runs the verifier in the model's own sandbox.
func (t *Task) verifyInPlace(ctx context.Context, box *sandbox.Box, s scope) (report, error) {
	if s.filesOnly {
		if err := box.KillAll(ctx); err != nil {
			return report{}, err
		}
	}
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

// scopes returns the scopes that the trial of a task tries, the narrowest first.
func (r *Runner) scopes(ctx context.Context, t *Task, box *sandbox.Box) ([]scope, error) {
	everything := scope{}
	switch {
	case t.copySources != nil:
		// A repository chooses its files itself, whatever the scope is.
		return []scope{everything}, nil
	case t.sameShell || slices.Contains(r.Keep, "/"):
		// A test of the model's shell, such as one for an exported variable, cannot run on a copy.
		return []scope{everything}, nil
	case len(r.Keep) > 0:
		return []scope{{paths: r.Keep}}, nil
	case t.Kind == Row || t.solve == nil:
		// Without a reference, nothing shows that a narrower scope is enough for a right solution.
		// The test of a simple row always runs in place.
		return []scope{everything}, nil
	}
	dir, err := workingFolder(ctx, box)
	if err != nil {
		return nil, blameTask(err)
	}
	if dir == "/" {
		return []scope{{filesOnly: true}, everything}, nil
	}
	return []scope{{paths: []string{dir}}, {filesOnly: true}, everything}, nil
}
