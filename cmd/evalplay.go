package cmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/cmd/internal/evaluate"
	"focus/dataset"
	"focus/env"
	"focus/internal/config"
	"focus/internal/job"
	"focus/rollout"
)

// evaluation plays the tasks with one model.
type evaluation struct {
	plan *job.Plan
	all  []rollout.Task
	// model is the folder of the checkpoint. It is empty for the policy of the job.
	model, dir string
	// chosen says that --set names the tasks.
	chosen bool
	// noun says what a task is called, and source where the tasks are from. played describes what was played.
	noun, source, played string
	warnings             []string
}

// otherSeed is added to the seed of the job, so that an environment without held-out problems makes
// other tasks than those that are trained.
const otherSeed = 1_000_000

// plan changes a job so that it evaluates a model. The keys of --set stay as they are.
func (o evalOptions) plan(r *Registry, file, model string) (*evaluation, error) {
	plan, err := job.Load(r, file, o.set)
	if err != nil {
		return nil, err
	}
	c, e := plan.Config, &evaluation{model: model}
	given := func(key string) bool {
		return slices.ContainsFunc(o.set, func(s string) bool { return strings.HasPrefix(s, key+"=") })
	}
	e.chosen = slices.ContainsFunc([]string{"tasks", "tasks.path", "tasks.offset", "tasks.split", "tasks.subset", "env.split"}, given)
	set := append(slices.Clone(o.set), fmt.Sprintf("search={kind: group, size: %d}", o.rollouts), "credit=grpo", fmt.Sprintf("tasks.count=%d", o.count))
	e.noun, e.source = "task", cmp.Or(c.Tasks.Path.String(), c.Env.Kind)
	if c.Tasks.Path == nil && !given("env.split") && r.Envs.Key(c.Env, "split") == reflect.TypeFor[env.Split]() {
		e.noun, set = "held-out task", append(set, "env.split=heldout")
	}
	if c.Tasks.Path == nil && !given("seed") {
		set = append(set, fmt.Sprintf("seed=%d", c.Seed+otherSeed))
	}
	if model != "" {
		if c.Policy.Kind != "tinylm" {
			return nil, fmt.Errorf("--model: the policy of the job is %s, whose server has the model: load the new weights there and leave out --model, or add --set policy=tinylm", c.Policy.Kind)
		}
		set = append(set, "policy.model="+model)
	}
	if e.plan, err = job.Load(r, file, set); err != nil {
		return nil, err
	}
	e.plan.Fewer, e.plan.Config.Value = true, config.Section{} // a value model only serves the search
	return e, nil
}

// play plays the tasks. The result is nil if there is none. If the run was stopped, there are both a
// result and an error.
func (e *evaluation) play(ctx context.Context, stop <-chan struct{}, w io.Writer, o evalOptions) (*evaluate.Result, error) {
	if !o.quiet {
		e.plan.Notice = w
	}
	var live *job.Live
	show := newProgress(w, o.quiet)
	sum, err := e.plan.Run(ctx, job.Options{Out: e.dir, Stop: stop, Report: show.report, Opened: func(l *job.Live) error {
		if live, e.all = l, tasksOf(l); o.by != "" && !slices.ContainsFunc(e.all, func(t rollout.Task) bool { return columnOf(t, o.by) != "" }) {
			return fmt.Errorf("--by %s: no task has this column; focus tasks shows the columns", o.by)
		}
		return nil
	}})
	show.end()
	ended := outcome(ctx, e.dir, sum, err)
	if err != nil {
		return nil, ended
	}
	tasks, err := e.tasks(live, o)
	if err != nil {
		return nil, &exit{ExitBroke, err}
	}
	result := evaluate.New(cmp.Or(e.model, live.Can.Description.Model, e.plan.Config.Policy.Kind), tasks)
	result.Failed, result.Unscored = sum.Failed, sum.WithoutScore()
	e.played = fmt.Sprintf("%s of %s, rollouts of each: %d, seed: %d", counted(live.Planned, e.noun), e.source, o.rollouts, e.plan.Config.Seed)
	e.warn(result, sum, live)
	return &result, ended
}

// warn says what makes the result less certain than it looks.
func (e *evaluation) warn(r evaluate.Result, sum job.Summary, live *job.Live) {
	add := func(when bool, format string, args ...any) {
		if when {
			e.warnings = append(e.warnings, fmt.Sprintf(format, args...))
		}
	}
	path := e.plan.Config.Tasks.Path.String()
	add(path != "" && !e.chosen, "these are tasks of the job's own data set, %s. If you train on them, evaluate on others: --set tasks=test.parquet", path)
	add(path == "" && !e.chosen && live.Sources[0].Env.Abilities().List != nil, "the environment has its own list of tasks, which can be the same for each seed. If you train on its first tasks, evaluate on others: --set tasks.offset=1000")
	scored := 0
	for _, t := range r.Tasks {
		if t.Scored > 0 {
			scored++
		}
	}
	add(r.Problems*10 < scored*9, "the %d tasks repeat problems: there are only %d different ones. More tasks of the same kind do not make the result more certain", scored, r.Problems)
	add(sum.Stopped, "%s: the evaluation was stopped after %d of %d tasks", r.Model, sum.Groups, live.Planned)
	add(r.Failed > 0, "%s: %d rollouts failed and are not counted: %s", r.Model, r.Failed, causes(sum.Failures))
	add(r.Unscored > 0, "%s: %d rollouts ended without a reward and are not counted: %s", r.Model, r.Unscored, causes(sum.Unscored))
}

// tasks reads the rewards of the run.
func (e *evaluation) tasks(live *job.Live, o evalOptions) ([]evaluate.Task, error) {
	run, err := dataset.Read(e.dir)
	if err != nil {
		return nil, err
	}
	rewards := map[rollout.TaskID][]*float64{}
	for g, err := range run.Groups(0) {
		if err != nil {
			return nil, err
		}
		rewards[g.Task] = g.Rewards
	}
	difficulty := live.Sources[0].Env.Abilities().Difficulty
	if difficulty == nil || o.by != "" {
		difficulty = func(t rollout.Task) string { return columnOf(t, cmp.Or(o.by, "difficulty")) }
	}
	out := make([]evaluate.Task, len(e.all))
	single := e.plan.Config.Env.Kind == "reply"
	for i, t := range e.all {
		out[i] = evaluate.Task{ID: string(t.ID), Problem: problemOf(t, single), Difficulty: difficulty(t)}
		for _, reward := range rewards[t.ID] {
			if reward != nil {
				out[i].Add(*reward, o.above)
			}
		}
	}
	return out, nil
}

// columnOf returns a value of the task's row as text. A name can lead into an object, such as
// extra_info.level.
func columnOf(t rollout.Task, name string) string {
	for _, object := range []json.RawMessage{t.Row, t.Meta} {
		if v := gjson.GetBytes(object, name); v.Exists() && v.Type != gjson.Null {
			return v.String()
		}
	}
	return ""
}

// problemOf names what a task asks, so that tasks which ask the same can be found. Without an
// environment that is the prompt. An environment also reads the other columns or, if there are none,
// the correct answer. A task that is only a seed is a problem of its own.
func problemOf(t rollout.Task, single bool) string {
	prompt, _ := json.Marshal(t.Messages) // texts can always be written
	asked := []string{"problem", string(prompt)}
	switch {
	case single:
	case len(t.Meta) > len("{}"):
		asked = append(asked, string(t.Meta))
	case len(t.Messages) > 0 && len(t.Truth) > 0:
		asked = append(asked, string(t.Truth))
	default:
		asked = append(asked, string(t.ID))
	}
	return rollout.DeriveID(asked...)
}

// tasksOf returns the tasks that can be read. The run reports the others.
func tasksOf(l *job.Live) (all []rollout.Task) {
	for t, err := range l.Tasks() {
		if err == nil {
			all = append(all, t)
		}
	}
	return all
}
