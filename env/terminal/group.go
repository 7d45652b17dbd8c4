package terminal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"focus/env/terminal/internal/termtask"
	"focus/internal/fault/blame"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/rollout"
)

// group is what the rollouts of one task share, until the task is finished. Outside a run, each rollout has a group of
// its own.
type group struct {
	env   *Env
	task  *termtask.Task
	inRun bool
	// starting is a lock that lets one rollout run the task's setup for all. setupEach says that each rollout must run
	// the setup itself, as when the setup leaves a process running.
	starting  sync.Mutex
	setupEach atomic.Bool

	mu sync.Mutex
	// first is the snapshot after the setup, if the rollouts can share it.
	first string
	// holders counts the workspaces that hold each snapshot. A snapshot with the count 0 is kept for a retry.
	holders map[string]int
}

// groupOf returns the group of a task. log is nil outside a run.
func (e *Env) groupOf(task rollout.Task, log *replies.Answers) (*group, error) {
	key := log.Scope()
	e.mu.Lock()
	defer e.mu.Unlock()
	if g := e.groups[key]; g != nil {
		return g, nil
	}
	t, err := e.read(task)
	if err != nil {
		return nil, blame.Mark(blame.Refused, err)
	}
	g := &group{env: e, task: t, inRun: log != nil, holders: map[string]int{}}
	if g.inRun {
		e.groups[key] = g
		log.AtEnd(func() {
			e.mu.Lock()
			delete(e.groups, key)
			e.finished = true
			e.mu.Unlock()
			g.end()
		})
	}
	return g, nil
}

func (g *group) firstSnapshot() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.first
}

// start returns a sandbox after the setup of the task, and whether it is idle, with no process running.
func (g *group) start(ctx context.Context, mounts ...string) (box *sandbox.Box, idle bool, err error) {
	return g.startTask(ctx, g.task, mounts...)
}

// startTask returns a sandbox as [group.start] does, but with the setup of t, which is a variant of the group's task.
func (g *group) startTask(ctx context.Context, t *termtask.Task, mounts ...string) (box *sandbox.Box, idle bool, err error) {
	e := g.env
	if e.host() == nil {
		return nil, false, sandbox.ErrElsewhere
	}
	spec, err := e.runner.Spec(ctx, g.task) // making the image takes no slot of Parallel
	if err != nil {
		return nil, false, err
	}
	g.starting.Lock()
	first := g.firstSnapshot()
	unlock := sync.OnceFunc(g.starting.Unlock)
	defer unlock()
	// Only the first setup of a task makes the others wait, because they may be able to start from its snapshot.
	if first != "" || g.setupEach.Load() {
		unlock()
	}
	spec.From = first
	spec.ReadOnlyMounts = slices.Concat(spec.ReadOnlyMounts, mounts)
	if first != "" {
		err = e.work(ctx, func() (err error) {
			box, err = e.host().Open(ctx, spec)
			return err
		})
		return box, true, err
	}
	box, first, err = e.setUp(ctx, t, mounts...)
	if err != nil {
		return nil, false, err
	}
	g.setupEach.Store(first == "")
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inRun && g.first == "" {
		g.first = first
	} else {
		e.remove(first)
	}
	return box, first != "", nil
}

// setUp starts a sandbox of a task, runs its setup, and takes the first snapshot, against which later changes are
// measured.
func (e *Env) setUp(ctx context.Context, t *termtask.Task, mounts ...string) (box *sandbox.Box, snapshot string, err error) {
	err = e.work(ctx, func() (err error) {
		box, err = e.runner.Start(ctx, t, mounts...)
		if err != nil {
			return err
		}
		// Check now that a shell starts, because later on the model is blamed if none does.
		_, err = box.Run(ctx, sandbox.Cmd{Args: []string{"bash", "--norc", "-c", ""}})
		if errors.Is(err, sandbox.ErrRefused) {
			err = blame.Mark(blame.Refused, fmt.Errorf("the image of the task must have bash: %w", err))
		}
		if err == nil && e.host().Forks() {
			var s sandbox.Snapshot
			s, err = box.Snapshot(ctx)
			snapshot = s.Name
		}
		if err != nil {
			box.Close()
		}
		return err
	})
	return box, snapshot, err
}

// hold keeps a snapshot for one more workspace, and reports whether it exists.
func (g *group) hold(name string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, known := g.holders[name]; !known && !g.env.snapshots.Has(name) {
		return false
	}
	g.holders[name]++
	return true
}

// discard releases a workspace's hold on a snapshot, and deletes the snapshot unless another workspace holds it.
func (g *group) discard(name string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holders[name]--
	if g.holders[name] <= 0 {
		delete(g.holders, name)
		g.env.remove(g.env.snapshots.Path(name))
	}
}

// leave releases a workspace's hold on a snapshot. In a run, the snapshot is kept until the task is finished.
func (g *group) leave(name string) {
	if !g.inRun {
		g.discard(name)
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.holders[name] > 0 {
		g.holders[name]--
	}
}

// end deletes all snapshots of the task.
func (g *group) end() {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := slices.Collect(maps.Keys(g.holders))
	for i, name := range all {
		all[i] = g.env.snapshots.Path(name)
	}
	g.env.remove(append(all, g.first)...)
	g.first = ""
	clear(g.holders)
}

// remove deletes snapshots in the background, so that the engine does not wait.
func (e *Env) remove(snapshots ...string) {
	e.removing.Go(func() {
		for _, name := range snapshots {
			_ = e.host().Release(name) // a snapshot that cannot be deleted now is removed with its folder
		}
	})
}
