package batch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"

	"focus/internal/batch/picturecheck"
	"focus/internal/batch/wiring"
	"focus/internal/fault/blame"
	"focus/internal/turn/content"
	"focus/rollout"
)

// firstTasks is how many tasks of a list are checked before the run starts. The others are checked when their turn comes.
const firstTasks = 1000

// feed gives the engine the tasks of a job, and checks each.
type feed struct {
	run *run
	// list has all tasks, or only the first of a user's feed. The first checked of them are known to be good, and the
	// first given of them have gone to the engine.
	list           []rollout.Task
	checked, given int
	first          rollout.Task
	// hash identifies the tasks of the list.
	hash string
	// areToolsChecked says that [feed.warnOfUnreadTools] has decided.
	areToolsChecked bool
	// unseeded has the IDs of the tasks that the environment lists with the seed 0. It is nil until it is needed.
	unseeded map[rollout.TaskID]bool
	// hasTools says that a task of the list declares tools, and isMade that the environment has made them.
	hasTools, isMade bool
	pictures         picturecheck.Check

	mu sync.Mutex
	// taken has the key of each task that is being played or is stored, and lost that of each that was handed back.
	taken, lost map[rollout.TaskID]bool
	hasEnded    bool
}

// openTasks lists the tasks, or waits for the first one of a feed, and checks them.
func (r *run) openTasks(ctx context.Context) (err error) {
	f := &feed{run: r, taken: map[rollout.TaskID]bool{}, lost: map[rollout.TaskID]bool{}}
	r.tasks = f
	f.list, err = f.listTasks(ctx)
	if err != nil {
		return err
	}
	for i := range f.list {
		if err := f.fillSeed(ctx, &f.list[i]); err != nil {
			return err
		}
	}
	f.hash, err = f.hashList()
	if err != nil {
		return err
	}
	f.first = f.list[0]
	f.hasTools = slices.ContainsFunc(f.list, func(t rollout.Task) bool { return len(t.Tools) > 0 })
	keys := map[rollout.TaskID]bool{}
	for _, t := range f.list {
		if keys[t.Key()] {
			return errTwice(t)
		}
		keys[t.Key()] = true
	}
	f.checked = min(firstTasks, len(f.list))
	return f.check(ctx, f.list[:f.checked]...)
}

func errTwice(t rollout.Task) error {
	return fmt.Errorf("task %s comes twice; to play it again with new samples, give it another Draw", t.ID)
}

// listTasks returns at least one task.
func (f *feed) listTasks(ctx context.Context) ([]rollout.Task, error) {
	j, can := f.run.job, f.run.agent.Env.Abilities()
	switch {
	case j.Feed != nil:
		t, err := j.Feed.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil, errors.New("Job.Feed: has no tasks")
		}
		if err != nil {
			return nil, err
		}
		return []rollout.Task{t}, nil
	case j.Tasks != nil:
		tasks := slices.Clone(j.Tasks)
		for i := range tasks {
			if tasks[i].ID == "" {
				tasks[i].ID = rollout.TaskID(strconv.Itoa(i))
				tasks[i].Index = cmp.Or(tasks[i].Index, i)
			}
		}
		return tasks, nil
	case can.List == nil && can.Task == nil:
		return nil, errors.New("Job.Tasks: is missing, and the environment makes none")
	case can.List == nil && j.Count == 0:
		return nil, errors.New("Job.Count: is missing; set how many tasks the environment makes, or give Tasks")
	}
	f.isMade = true
	tasks, err := wiring.MakeTasks(ctx, can, j.Agent.Seed, 0, j.Count)
	if err == nil && len(tasks) < max(1, j.Count) {
		err = fmt.Errorf("it has %d, and Count is %d", len(tasks), j.Count)
	}
	return tasks, wiring.Under("list the tasks of the environment", err)
}

// check refuses tasks that the run cannot play or score.
func (f *feed) check(ctx context.Context, tasks ...rollout.Task) error {
	for _, t := range tasks {
		if err := f.playable(ctx, t); err != nil {
			return fmt.Errorf("task %q: %w", t.ID, err)
		}
	}
	for _, r := range f.run.parts.Rewards {
		if r.Check == nil {
			continue
		}
		if err := r.Check(tasks); err != nil {
			return fmt.Errorf("reward %s: %w", r.Name, err)
		}
	}
	return nil
}

func (f *feed) playable(ctx context.Context, t rollout.Task) error {
	can := f.run.agent.Env.Abilities()
	switch {
	case t.ID == "":
		return errors.New("it has no ID")
	case t.Source != "" || t.Solved != nil:
		return errors.New("its Source and Solved are for the mixtures and the starts of a job file; leave them out")
	case len(t.Truth) > 0 && !json.Valid(t.Truth) || len(t.Meta) > 0 && !json.Valid(t.Meta):
		return errors.New("its Truth or Meta is not JSON; write it with json.Marshal")
	case slices.ContainsFunc(t.Messages, hasUnknownRole):
		return errors.New("each of its Messages needs one of the roles system, user, assistant and tool")
	case len(t.Messages) == 0 && can.Task == nil && can.List == nil && !can.WritesPrompt:
		return errors.New("it has no Messages, and the environment writes no prompt")
	case len(t.Tools) > 0 && can.RowTools && !wiring.ShowsRowTools(can, f.hasTools):
		return errors.New("it declares tools, and the first task did not; begin with one that does")
	}
	if err := f.warnOfUnreadTools(ctx, t); err != nil {
		return err
	}
	if content.Pictures(t.Messages) != nil {
		if err := f.pictures.Ask(ctx, &f.run.model); err != nil {
			return err
		}
	}
	if can.CheckTask == nil || f.isMade && !can.WritesPrompt {
		return nil
	}
	return blame.Await(ctx, func() error { return can.CheckTask(ctx, t) })
}

func hasUnknownRole(m rollout.Message) bool {
	return !slices.Contains([]rollout.Role{rollout.RoleSystem, rollout.RoleUser, rollout.RoleAssistant, rollout.RoleTool}, m.Role)
}

func (f *feed) Next(ctx context.Context) (rollout.Task, error) {
	t, err := f.take(ctx)
	if errors.Is(err, io.EOF) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.hasEnded = true
		return t, io.EOF
	}
	if err != nil {
		return t, err
	}
	if f.given > len(f.list) {
		err = f.fillSeed(ctx, &t)
	}
	if err == nil && f.given > f.checked {
		err = f.check(ctx, t)
	}
	if err == nil {
		err = f.begin(t)
	}
	if own := f.run.job.Feed; err != nil && own != nil {
		own.Done(t.Key(), err)
	}
	return t, err
}

// take returns the next task, unchecked.
func (f *feed) take(ctx context.Context) (rollout.Task, error) {
	f.given++
	switch {
	case f.given <= len(f.list):
		return f.list[f.given-1], nil
	case f.run.job.Feed != nil:
		return f.run.job.Feed.Next(ctx)
	}
	return rollout.Task{}, io.EOF
}

// begin refuses a task that the run has already, because it would get the same samples and the same ids.
func (f *feed) begin(t rollout.Task) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.taken[t.Key()] {
		return errTwice(t)
	}
	f.taken[t.Key()] = true
	delete(f.lost, t.Key())
	return nil
}

func (f *feed) Done(key rollout.TaskID, err error) {
	f.mu.Lock()
	if err != nil {
		delete(f.taken, key)
		f.lost[key] = true
	}
	f.mu.Unlock()
	if own := f.run.job.Feed; own != nil {
		own.Done(key, err)
	}
}

// isComplete reports whether the feed has ended, and the group of each of its tasks is stored.
func (f *feed) isComplete() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.hasEnded && len(f.lost) == 0
}

// handBackFirst tells a user's feed that the run has ended before it played the first task.
func (f *feed) handBackFirst() {
	if f != nil && f.run.job.Feed != nil && len(f.list) > 0 && f.given == 0 {
		f.run.job.Feed.Done(f.list[0].Key(), errors.New("the run has not started"))
	}
}
