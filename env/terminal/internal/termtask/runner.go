package termtask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/zeebo/xxh3"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/standstill"
	"focus/internal/sandbox"
)

// Runner opens and verifies the sandboxes of tasks. It is safe for concurrent use.
type Runner struct {
	Host *sandbox.Host
	// Base has the image and the paths of the host for tasks that name no image, and limits that take precedence over a
	// task's own.
	Base sandbox.Spec
	// Keep has the only paths that reach the verifier. With "/" it runs among the model's files and processes.
	// By default it does that too, and a test runner that the model has changed is put back.
	Keep []string
	// AllowHacks gives a reward hack the verdict of the task's own harness.
	AllowHacks bool

	trials standstill.Memo[xxh3.Uint128, trial]
	// watchedReferences caches the run of each task's reference solution under the watch for hacks, for the tasks that
	// have needed one.
	watchedReferences standstill.Memo[xxh3.Uint128, watchedRun]
	// needs has what each task's trial run has shown about its downloads, as a [needs], by the task's key.
	needs sync.Map
	// deadHosts has the download hosts that have never answered, and for which the job has waited in vain.
	deadHosts sync.Map
	// Warnings has all that the user should know of the tasks so far.
	Warnings notice.Channel
}

// Spec describes the sandboxes of a task. A sandbox that is opened from a snapshot needs nothing else.
func (r *Runner) Spec(ctx context.Context, t *Task) (s sandbox.Spec, err error) {
	s = r.Base
	switch i := t.Image; {
	case i.Context != nil:
		s.ReadOnlyMounts = nil
		s.Image, err = r.Host.Build(ctx, sandbox.Build{Context: i.Context, Dockerfile: i.Dockerfile, Target: i.Target, Args: i.Args, For: "task " + string(t.id)})
	case i.Ref != "" && (!i.guessed || s.Image.IsSystem()):
		s.ReadOnlyMounts = nil
		s.Image, err = r.Host.Pull(ctx, i.Ref)
	}
	if err == nil && t.rented {
		err = r.rentedSpec(ctx, t, &s)
	}
	if err == nil && t.user != "" {
		s.Image, err = r.Host.As(ctx, s.Image, t.user)
	}
	if errors.Is(err, sandbox.ErrImage) {
		// The image of this task is at fault, and not the host, so another attempt would fail too.
		err = blame.Mark(blame.Refused, err)
	}
	s.Memory = cmp.Or(s.Memory, t.Limits.Memory)
	s.Disk = cmp.Or(s.Disk, t.Limits.Disk)
	s.CPUs = cmp.Or(s.CPUs, t.Limits.CPUs)
	if !t.rented { // a provider has its own default, and charges for each core
		s.CPUs = cmp.Or(s.CPUs, defaultCPUs)
	}
	s.Image.Dir = cmp.Or(t.dir, s.Image.Dir)
	s.Image.Env = slices.Concat(s.Image.Env, t.env)
	return s, err
}

// Start returns a sandbox in which the model can begin, and which can also read the host's paths in mounts. Its errors
// are never a reward. The errors of a task that cannot work here have the mark blame.Refused.
func (r *Runner) Start(ctx context.Context, t *Task, mounts ...string) (*sandbox.Box, error) {
	var box *sandbox.Box
	err := r.awaitSites(ctx, func() error {
		err := r.admit(ctx, t)
		if err == nil {
			box, err = r.start(ctx, t, &traffic{}, mounts...)
		}
		return err
	})
	return box, err
}

// start returns a sandbox in which the model can begin, as [Runner.Start] does, but without first checking the task by
// a run without the model.
func (r *Runner) start(ctx context.Context, t *Task, tr *traffic, mounts ...string) (*sandbox.Box, error) {
	box, err := r.open(ctx, t, tr, mounts...)
	if err != nil || t.hideSolution == nil {
		return box, err
	}
	if err := t.hideSolution(ctx, box); err != nil {
		box.Close()
		return nil, blameTask(err)
	}
	return box, nil
}

// open returns a sandbox after the setup of its task.
func (r *Runner) open(ctx context.Context, t *Task, tr *traffic, mounts ...string) (*sandbox.Box, error) {
	s, err := r.Spec(ctx, t)
	if err != nil {
		return nil, err
	}
	s.ReadOnlyMounts = slices.Concat(s.ReadOnlyMounts, mounts)
	box, err := r.Host.Open(ctx, s)
	if err != nil {
		return nil, err
	}
	if err := r.setUpLinked(ctx, t, tr, box, s.Image); err != nil {
		box.Close()
		return nil, err
	}
	return box, nil
}

// prepare brings a new sandbox to the state in which the task begins.
func (t *Task) prepare(ctx context.Context, box *sandbox.Box, image sandbox.Image) error {
	if err := t.putFiles(ctx, box); err != nil {
		return err
	}
	if t.Kind == Harbor || t.Kind == TerminalBench {
		// Their harnesses start a container with Docker Compose, and its first command can start servers.
		if err := t.startServices(ctx, box, image); err != nil {
			return err
		}
	}
	if t.setUp == nil {
		return nil
	}
	return t.setUp(ctx, box)
}

// leaveOut warns that a task is left out of the job, and says why.
func (r *Runner) leaveOut(t *Task, why error) {
	cause := strings.Join(strings.Fields(why.Error()), " ") // put the error on one line, because it ends with output of the verifier
	r.Warnings.WarnEach(notice.TaskSkipped, fmt.Sprintf("task %q is left out: %s", t.id, cause))
}
