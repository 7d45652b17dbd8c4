package job

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"focus/dataset/taskfile"
	"focus/env"
	"focus/env/python"
	"focus/rollout"
)

// Tasks says which tasks are played.
type Tasks struct {
	// Path of the data set: a JSONL, Parquet or Arrow file, a JSON list, or a folder that
	// Hugging Face datasets saved. `tasks: train.parquet` is short for
	// `tasks: {path: train.parquet}`. Default: the environment makes the tasks, as the
	// bundled environments can.
	Path string `yaml:"path,short" resume:"free"`
	// Count is the number of tasks to play. Default: every task of the file. It is
	// required if the environment makes the tasks.
	Count int `yaml:"count"`
	// Offset is the number of tasks to skip at the beginning. Default 0.
	Offset int `yaml:"offset"`
	// Shuffle plays the tasks in a random order, which comes from `seed` and is new in each epoch.
	// `offset` and `count` choose the tasks first. Default false.
	Shuffle *bool `yaml:"shuffle"`
	// Epochs is how often each task is played. A task that comes again gets new samples. Default 1.
	Epochs int `yaml:"epochs"`
	// SkipBadRows leaves out rows that cannot be read, played or scored, or whose prompt fills the
	// model's window. The run lists them in skipped.jsonl. Default false: such a row stops the job.
	SkipBadRows bool `yaml:"skip_bad_rows" resume:"free"`
	// MaxPromptTokens leaves out rows with a longer prompt, and lists them in skipped.jsonl. Default:
	// no limit.
	MaxPromptTokens int `yaml:"max_prompt_tokens"`
	// System is the system message of each row that has none. Use it to tell the model how
	// to answer. Default: none.
	System string `yaml:"system"`
	// Columns says which columns of the data set have the prompt, the answer and so on.
	// Default: focus looks for the names that are usual. `focus tasks JOB.yaml` shows
	// what it found.
	Columns taskfile.Columns `yaml:"columns"`
}

// read reads the tasks of the data set. There is at least one.
func (t Tasks) read(ctx context.Context) (*taskfile.Table, error) {
	table, err := taskfile.Read(ctx, t.Path, taskfile.Options{Columns: t.Columns, Offset: t.Offset, Count: t.Count})
	switch {
	case err != nil:
		return nil, err
	case len(table.Tasks) == 0 && t.Offset == 0:
		return nil, fmt.Errorf("tasks.path: %s has no rows", t.Path)
	case len(table.Tasks) == 0:
		return nil, fmt.Errorf("tasks.offset: %d is too large: %s has no rows after it", t.Offset, t.Path)
	case t.System == "":
		return table, nil
	}
	for i, task := range table.Tasks {
		if len(task.Messages) > 0 && task.Messages[0].Role != rollout.RoleSystem {
			table.Tasks[i].Messages = append([]rollout.Message{rollout.System(t.System)}, task.Messages...)
		}
	}
	return table, nil
}

// TaskSet has the tasks of a source. There is at least one.
type TaskSet interface {
	Len() int
	Task(i int) (rollout.Task, error)
	// Fingerprint is a hash of what decides how the tasks are played.
	Fingerprint() string
	// HasTools reports whether a row declares tools.
	HasTools() bool
}

// taskList is a TaskSet in memory.
type taskList []rollout.Task

func (l taskList) Len() int                         { return len(l) }
func (l taskList) Task(i int) (rollout.Task, error) { return l[i], nil }
func (l taskList) Fingerprint() string              { return hashOf(l) }
func (l taskList) HasTools() bool {
	return slices.ContainsFunc(l, func(t rollout.Task) bool { return len(t.Tools) > 0 })
}

// tasks reads the tasks from the file, or lets the environment make them.
func (p *Plan) tasks(ctx context.Context, environment env.Env) (TaskSet, error) {
	t := p.Config.Tasks
	if t.Path == "" {
		made, err := p.madeTasks(ctx, environment)
		if err == nil {
			err = p.enough("the environment "+p.Config.Env.Kind, len(made))
		}
		return taskList(made), err
	}
	table, err := t.read(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.enough(t.Path, len(table.Tasks)); err != nil {
		return nil, err
	}
	return taskList(table.Tasks), nil
}

// enough refuses a count that is larger than the number of tasks that there are.
func (p *Plan) enough(from string, have int) error {
	if t := p.Config.Tasks; have < t.Count && !p.Fewer {
		return fmt.Errorf("tasks.count: %d is too large: %s has %d tasks after the offset %d", t.Count, from, have, t.Offset)
	}
	return nil
}

// madeTasks are the tasks that the environment makes itself.
func (p *Plan) madeTasks(ctx context.Context, environment env.Env) ([]rollout.Task, error) {
	t, can := p.Config.Tasks, environment.Abilities()
	if can.List != nil {
		rows, err := can.List(ctx, p.Config.Seed, t.Offset, t.Count)
		if err == nil && len(rows) == 0 {
			err = errors.New("it has no tasks from tasks.offset on")
		}
		if err != nil {
			return nil, fmt.Errorf("list the tasks of the environment %s: %w", p.Config.Env.Kind, err)
		}
		return rows, nil
	}
	if can.Task == nil {
		return nil, fmt.Errorf("tasks.path: is missing: the environment %q does not make tasks, so they must come from a file", p.Config.Env.Kind)
	}
	if t.Count < 1 {
		return nil, fmt.Errorf("tasks.count: is missing: set how many tasks the environment %s makes", p.Config.Env.Kind)
	}
	out := make([]rollout.Task, t.Count)
	for i := range out {
		out[i] = can.Task(p.Config.Seed, t.Offset+i)
	}
	return out, nil
}

// Preview returns the first tasks of the job, at most count. If the environment makes the
// tasks, it starts each of them, to get the messages. It uses no policy.
func (p *Plan) Preview(ctx context.Context, count int) (*taskfile.Table, error) {
	short := *p
	t := &short.Config.Tasks
	if t.Count == 0 || t.Count > count {
		t.Count = count
	}
	if t.Path != "" {
		return t.read(ctx)
	}
	table := &taskfile.Table{}
	return table, short.withEnv(ctx, func(e env.Env) (err error) {
		table.Tasks, err = short.madeTasks(ctx, e)
		for i, task := range table.Tasks {
			if table.Tasks[i].Messages, err = opening(ctx, e, task); err != nil {
				return err
			}
		}
		return err
	})
}

// Rows calls a function with each task of the job, as a row that tasks.path reads: a job with
// these rows plays the same problems. It uses no policy.
func (p *Plan) Rows(ctx context.Context, use func(row []byte) error) error {
	if t := p.Config.Tasks; t.Path != "" {
		table, err := t.read(ctx)
		if err != nil {
			return err
		}
		for _, task := range table.Tasks {
			if err := use(task.Row); err != nil {
				return err
			}
		}
		return nil
	}
	return p.withEnv(ctx, func(e env.Env) error {
		tasks, err := p.madeTasks(ctx, e)
		if err != nil || len(tasks) == 0 {
			return err
		}
		complete, err := keepsPrompt(ctx, e, tasks[0])
		for _, task := range tasks {
			if err == nil && complete {
				task.Messages, err = opening(ctx, e, task)
			}
			if err != nil {
				return err
			}
			row, err := taskfile.RowOf(task)
			if err == nil {
				err = use(row)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// keepsPrompt reports whether a task begins in the same way if its row has the first messages. Some
// environments add their first observation to the prompt of a row.
func keepsPrompt(ctx context.Context, e env.Env, task rollout.Task) (bool, error) {
	first, err := opening(ctx, e, task)
	if err != nil {
		return false, err
	}
	task.Messages = first
	again, err := opening(ctx, e, task)
	return reflect.DeepEqual(first, again), err
}

// opening returns the first messages of a task.
func opening(ctx context.Context, e env.Env, task rollout.Task) ([]rollout.Message, error) {
	start, err := e.Reset(ctx, task)
	if err != nil {
		return nil, fmt.Errorf("start task %s: %w", task.ID, err)
	}
	if err := start.Session.Close(); err != nil {
		return nil, fmt.Errorf("close task %s: %w", task.ID, err)
	}
	return start.Messages, nil
}

// withEnv opens the environment of the job for a function, without a policy.
func (p *Plan) withEnv(ctx context.Context, use func(env.Env) error) (err error) {
	host := python.New(p.Config.Python)
	host.Notice = p.Notice
	defer func() { err = errors.Join(err, host.Close()) }()
	e, err := p.registry.Envs.Build(Deps{Seed: p.Config.Seed, Python: host, Context: ctx, Notice: p.Notice}, p.Config.Env)
	if err != nil {
		return err
	}
	if end := e.Abilities().Close; end != nil {
		defer func() { err = errors.Join(err, end()) }()
	}
	if probe := e.Abilities().Probe; probe != nil {
		if err := probe(ctx); err != nil {
			return p.Config.Env.Under(err)
		}
	}
	return use(e)
}
