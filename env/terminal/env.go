package terminal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"golang.org/x/sync/semaphore"

	"focus/env"
	"focus/env/terminal/internal/termtask"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/throttle"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/rollout"
)

// Sandbox says how the sandboxes are made. Its zero value works on a machine with user namespaces.
type Sandbox = sandbox.Config

// Job is what the environment knows of its job. cmd.RegisterSandboxEnv fills it. The zero value is for
// rollouts that are played from their root, outside a job.
type Job struct {
	Sandbox Sandbox
	// Python is the interpreter of sandboxes without an image. Default: the system's Python, if there is one.
	Python string
	// Branches says that rollouts branch in the middle, and Rewards that the job has rewards of its own.
	Branches, Rewards bool
	// Resumes says that a later process may go on from the log of this one.
	Resumes bool
}

// Env is the environment. It works after the Probe of its abilities.
type Env struct {
	config    Config
	job       Job
	tools     *env.ToolEnv[none]
	fenced    bool
	maxSaved  int64
	slots     *semaphore.Weighted
	runner    *termtask.Runner
	snapshots *sandbox.SnapshotStore
	removing  sync.WaitGroup

	mu     sync.Mutex
	groups map[replies.Scope]*group
	// finished says that at least one task has been finished in this process.
	finished bool
}

// New returns the environment, and starts nothing.
func New(c Config, job Job) (_ *Env, err error) {
	if job.Sandbox.Harbor != nil {
		c.Parallel = cmp.Or(c.Parallel, sandbox.RentedParallel)
	}
	c = c.withDefaults()
	e := &Env{
		config: c, job: job, fenced: c.Fenced != nil && *c.Fenced, maxSaved: maxSaved,
		slots: semaphore.NewWeighted(int64(c.Parallel)), groups: map[replies.Scope]*group{},
		runner: &termtask.Runner{Keep: c.Keep, AllowHacks: c.AllowHacks},
	}
	schema := bashSchema
	schema.Description = e.withNetwork(schema.Description)
	tools := []env.Tool[none]{tool(schema, (*workspace).bash)}
	if c.Edit {
		tools = append(tools, tool(editSchema, (*workspace).edit))
	}
	if c.View {
		tools = append(tools, tool(viewSchema, (*workspace).view))
	}
	e.tools, err = env.NewToolEnv(env.ToolConfig[none]{
		Name: Name, Tools: tools, Open: e.opening,
		AnswerEnds: true, Answer: func(none, string) float64 { return 0 }, // the score of the tests replaces this 0
		// The tools shorten their outputs themselves, so this limit is higher than theirs.
		Limits: env.Limits{ResultBytes: c.Limits.ResultBytes + 8<<10, RoundCalls: c.Limits.RoundCalls},
	})
	return e, err
}

// fallBackToFences lets the model write its commands in fenced blocks, unless the job has set the key `fenced`.
func (e *Env) fallBackToFences() (notice string) {
	if e.config.Fenced != nil {
		return ""
	}
	e.fenced = true
	return "the model writes its commands in fenced blocks, because no parser reads its tool calls; env.fenced decides that"
}

// Abilities implements [env.Env]. It has no Score, because the transition of Finish also has the report of the tests.
func (e *Env) Abilities() env.Abilities {
	can := env.Abilities{
		Probe:            e.probe,
		Immutable:        true,
		Moves:            true,
		WithoutToolCalls: e.fallBackToFences,
		UsePictures:      e.usePictures,
		Terminal:         e.opener(),
		Solution:         e.solution,
		CheckSolution:    e.checkWith(e.runner.Check),
		CheckHacks:       e.checkWith(e.runner.CheckHacks),
		CheckTask:        e.checkTask,
		Leases:           e.leases,
		Warnings:         e.runner.Warnings.Texts,
		Notices:          e.runner.Warnings.All,
		Close:            e.close,
	}
	can.IgnoresFinalAnswer = true // no command runs in the turn of a final answer
	if !e.fenced {
		can.Tools = e.tools.Abilities().Tools
	}
	return can
}

func (e *Env) probe(ctx context.Context) error {
	if e.job.Branches && e.rented() {
		return errors.New("the search branches in the middle of a rollout, as trees and rewinds do, and the sandboxes of sandbox.harbor have no snapshots: use search: group, or remove sandbox.harbor")
	}
	if e.job.Sandbox.Job.LeftToWorkers() {
		return nil
	}
	host, err := sandbox.New(ctx, e.job.Sandbox)
	if err != nil {
		return sandbox.UnfitError{Err: err}
	}
	e.runner.Host = host
	e.snapshots, err = host.SnapshotStore("")
	if err != nil {
		return err
	}
	if e.job.Branches && !host.Forks() {
		return errors.New("the search branches in the middle of a rollout, and the sandboxes of sandbox.command have no snapshots: use search: group, or remove sandbox.command")
	}
	if e.config.Image != "" {
		e.runner.Base.Image, err = host.Pull(ctx, e.config.Image)
		if err != nil {
			return fmt.Errorf("image: %w", err)
		}
		return nil
	}
	e.runner.Base.Image, err = host.System(ctx, e.job.Python)
	return err
}

func (e *Env) host() *sandbox.Host { return e.runner.Host }
func (e *Env) limits() Limits      { return e.config.Limits }

// work runs f when one of the slots of [Config].Parallel is free.
func (e *Env) work(ctx context.Context, f func() error) error {
	if e.rented() {
		return f() // a rollout with a rented sandbox holds a slot already
	}
	leaveQueue := throttle.Queue(ctx)
	err := e.slots.Acquire(ctx, 1)
	leaveQueue()
	if err != nil {
		return err
	}
	defer e.slots.Release(1)
	return f()
}

func (e *Env) read(task rollout.Task) (*termtask.Task, error) {
	t, err := e.parse(task)
	if err != nil {
		return nil, err
	}
	t.RewardKey = e.config.RewardKey
	if !t.Scored() && !e.job.Rewards {
		return nil, errors.New(`its row lacks "test", a command whose exit code 0 is the reward 1, and the job has no reward`)
	}
	e.runner.Warnings.WarnEach(notice.TaskForm, t.Warnings...)
	return t, nil
}

func (e *Env) checkTask(_ context.Context, task rollout.Task) error {
	_, err := e.read(task)
	return err
}

// checkWith wraps a check of the task runner, such as the check of the reference solution, for [env.Abilities].
func (e *Env) checkWith(check func(context.Context, *termtask.Task) (bool, error)) func(context.Context, rollout.Task) (bool, error) {
	return func(ctx context.Context, task rollout.Task) (bool, error) {
		t, err := e.read(task)
		if err != nil {
			return false, blame.Mark(blame.Refused, err)
		}
		found, err := check(ctx, t)
		if blame.Of(err) != blame.Refused {
			// A download that fails says nothing about the task, so the task must not be listed as bad.
			err = blame.Mark(blame.Outage, err)
		}
		return found, err
	}
}

// solution returns the reference solution of a task, or "" if it has none.
func (e *Env) solution(task rollout.Task) string {
	t, err := e.parse(task)
	if err != nil {
		return "" // a task that cannot be parsed has no rollouts
	}
	return t.Solution
}

// leases opens the store of snapshots in the run's folder, with the snapshots that an earlier process of the run has
// left.
func (e *Env) leases(_ context.Context, dir string) error {
	if !e.job.Resumes || e.host() == nil {
		return nil
	}
	store, err := e.host().SnapshotStore(filepath.Join(dir, "snapshots"))
	if err != nil {
		return fmt.Errorf("keep the snapshots of the run: %w", err)
	}
	e.snapshots = store
	return nil
}

// close shuts down the sandboxes, and deletes the stored snapshots. It keeps them for a resume if a task is unfinished,
// or if this process has not finished any task.
func (e *Env) close() (err error) {
	if e.host() == nil {
		return nil
	}
	e.removing.Wait()
	e.mu.Lock()
	done := e.finished && len(e.groups) == 0
	e.mu.Unlock()
	if done {
		err = e.snapshots.Remove()
	}
	return errors.Join(err, e.snapshots.Close(), e.host().Close())
}
