package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"

	"focus/dataset/taskfile"
	"focus/env"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// Preview returns the first tasks of a source, at most count. If the environment makes the tasks, Preview starts a
// session for each task to get its first messages. It uses no policy.
func (p *Plan) Preview(ctx context.Context, count int) (*taskfile.Table, error) {
	short := *p
	table := &taskfile.Table{From: map[taskfile.Columns]int{}}
	t := &short.Config.Tasks
	if t.Path != nil {
		// A job checks the same number of rows before it starts, so the preview and the job give the same warnings.
		t.Count = min(cmp.Or(t.Count, math.MaxInt), max(count, firstRows))
		err := short.eachRowOfSet(ctx, func(set *taskfile.Set, i int, task rollout.Task, from taskfile.Columns) error {
			if len(table.Tasks) < count {
				table.Tasks = append(table.Tasks, task)
				table.From[from]++
			}
			if len(table.Tasks) == count && i+1 >= rowsToCheck(set) {
				return errSeenEnough
			}
			return nil
		})
		if _, bad := errors.AsType[*taskfile.RowError](err); bad && len(table.Tasks) == count {
			p.Warnings.WarnEach(notice.TaskGuess, err.Error()) // the row is not among those that were asked for
			return table, nil
		}
		return table, err
	}
	t.Count = min(cmp.Or(t.Count, count), count)
	return table, short.withEnv(ctx, func(e env.Env) (err error) {
		table.Tasks, err = short.madeTasks(ctx, e)
		for i, task := range table.Tasks {
			table.Tasks[i].Messages, err = firstMessages(ctx, e, task)
			if err != nil {
				return err
			}
		}
		return err
	})
}

// HasCodeTasks reports whether a reward of the source runs the tests of its rows. It is false if a part of the
// job cannot be built, which a run reports.
func (p *Plan) HasCodeTasks(ctx context.Context) bool {
	n, _ := p.needs(ctx)
	return n.Code
}

// useRow calls use with row i of a dataset. If the job takes solved conversations from a column, the row is passed as
// it was written, with that column.
func (p *Plan) useRow(tasks TaskSet, i int, row []byte, use func([]byte) error) (err error) {
	if set, ok := tasks.(*taskfile.Set); ok && p.Config.Tasks.Start.Column != "" {
		row, err = set.Written(i)
		if err != nil {
			return err
		}
	}
	return use(row)
}

// errSeenEnough is returned by the function of [Plan.eachRowOfSet] to end the walk early, without an error.
var errSeenEnough = errors.New("enough rows")

// eachRowOfSet opens the dataset and calls use with each task, in the order of the files. use also gets the open
// dataset and the index of the task.
func (p *Plan) eachRowOfSet(ctx context.Context, use func(*taskfile.Set, int, rollout.Task, taskfile.Columns) error) error {
	set, err := p.openTasks(ctx)
	if err != nil {
		return p.withSourceName(err)
	}
	for i := 0; i < set.Len() && err == nil; i++ {
		task, from, rowErr := set.Explain(i)
		if _, bad := errors.AsType[*taskfile.RowError](rowErr); bad && p.Config.Tasks.SkipBadRows {
			p.Warnings.WarnEach(notice.TaskSkipped, "skipped "+rowErr.Error())
			continue
		}
		err = cmp.Or(ctx.Err(), rowErr)
		if err == nil {
			err = use(set, i, task, from)
		}
	}
	if errors.Is(err, errSeenEnough) {
		err = nil
	}
	p.Warnings.WarnEach(notice.TaskGuess, p.gatherFromTasks(set, p.Warnings)...)
	return p.withSourceName(errors.Join(err, set.Close()))
}

// Rows calls a function with each task of a source, as a row that tasks.path reads: a job with
// these rows plays the same problems. It uses no policy.
func (p *Plan) Rows(ctx context.Context, use func(row []byte) error) error {
	if p.Config.Tasks.Path != nil {
		return p.eachRowOfSet(ctx, func(set *taskfile.Set, i int, t rollout.Task, _ taskfile.Columns) error {
			return p.useRow(set, i, t.OriginalRow(), use)
		})
	}
	return p.withEnv(ctx, func(e env.Env) error {
		tasks, err := p.madeTasks(ctx, e)
		if err != nil || len(tasks) == 0 {
			return err
		}
		complete, err := keepsPrompt(ctx, e, tasks[0])
		if err != nil {
			return err
		}
		for _, task := range tasks {
			// If the environment adds its first observation to a row's prompt, the row must not have it too.
			if complete {
				task.Messages, err = firstMessages(ctx, e, task)
				if err != nil {
					return err
				}
			}
			row, err := taskfile.RowOf(task)
			if err != nil {
				return err
			}
			if err := use(row); err != nil {
				return err
			}
		}
		return nil
	})
}

// keepsPrompt reports whether a task begins with the same messages if its row holds these messages already. That is
// false for an environment that adds its first observation to the prompt of a row.
func keepsPrompt(ctx context.Context, e env.Env, task rollout.Task) (bool, error) {
	first, err := firstMessages(ctx, e, task)
	if err != nil {
		return false, err
	}
	task.Messages = first
	again, err := firstMessages(ctx, e, task)
	return reflect.DeepEqual(first, again), err
}

// firstMessages starts a session for a task, returns the first messages that the model would see, and closes the
// session.
func firstMessages(ctx context.Context, e env.Env, task rollout.Task) ([]rollout.Message, error) {
	start, err := e.Reset(ctx, task)
	if err != nil {
		return nil, fmt.Errorf("start task %s: %w", task.ID, err)
	}
	if err := start.Session.Close(); err != nil {
		return nil, fmt.Errorf("close task %s: %w", task.ID, err)
	}
	return start.Messages, nil
}

// withEnv opens the environment of the job, calls use with it, and closes it. It opens no policy.
func (p *Plan) withEnv(ctx context.Context, use func(env.Env) error) (err error) {
	ctx = p.Hiding(ctx)
	l, d := p.newLive(ctx)
	defer func() { err = errors.Join(err, l.Close()) }()
	d.TasksWanted = p.tasksWanted()
	e, err := p.registry.Envs.Build(d, p.Config.Env)
	if err != nil {
		return err
	}
	l.closers.add(e.Abilities().Close)
	if probe := e.Abilities().Probe; probe != nil {
		if err := probe(ctx); err != nil {
			return p.Config.Env.Under(err)
		}
	}
	return use(e)
}

// Available returns the number of rows of the dataset from tasks.offset on, whatever tasks.count is.
func (p *Plan) Available(ctx context.Context) (int, error) {
	all := *p
	all.Config.Tasks.Count = 0
	all.Notice = nil
	set, err := all.openTasks(ctx)
	if err != nil {
		return 0, err
	}
	return set.Len(), set.Close()
}
