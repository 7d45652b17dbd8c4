package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tidwall/gjson"

	"focus/cmd/internal/cli/evaluate"
	"focus/cmd/internal/job"
	"focus/cmd/internal/training"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// evaluation plays the tasks with one model.
type evaluation struct {
	plan *job.Plan
	// choices has one entry for each source.
	choices []choice
	all     []listedTask
	// model is the folder of the checkpoint. It is empty for the policy of the job.
	model, dir string
	// reuse is the folder of the run whose replies are used again, or empty.
	reuse string
	// played describes what was played.
	played string
	// hasOwnTasks says that the job can train on some of the tasks.
	hasOwnTasks bool
	// stored has the warnings of the run, if it was resumed.
	stored []notice.Warning
}

// play plays the tasks. The result is nil if there is none. If the run was stopped, there are both a
// result and an error.
func (e *evaluation) play(ctx context.Context, stop <-chan struct{}, show *progress, o evalOptions) (*evaluate.Result, error) {
	if !o.quiet {
		e.plan.Notice = show.w
	}
	var live *job.Live
	sum, err := e.plan.Run(ctx, job.Options{Out: e.dir, Resume: o.resume, Reuse: e.reuse, Stop: stop, Evaluates: true, Report: show.report, Opened: func(l *job.Live) error {
		live = l
		e.all = listTasks(l, o.by)
		if o.by != "" && !slices.ContainsFunc(e.all, func(t listedTask) bool { return t.Difficulty != "" }) {
			return fmt.Errorf("--by %s: no task has this column; focus tasks shows the columns", o.by)
		}
		e.describe(ctx, l, o)
		return nil
	}})
	show.end()
	ended := outcome(ctx, e.dir, sum, o.advised(err, sum))
	if err != nil {
		return nil, ended
	}
	var rows training.Evaluated
	tasks, err := e.tasks(o, &rows)
	if err != nil {
		return nil, &exit{ExitBroke, err}
	}
	result := evaluate.New(cmp.Or(e.model, live.Model.Can.Description.Model, e.plan.Config.Policy.Kind), tasks)
	result.Failed, result.Unscored, result.Cut = sum.Failed, sum.WithoutScore(), sum.Cut
	result.SolvedTasks = sum.SolvedTasks
	result.LeftOut, result.Hinted = sum.LeftOut(), sum.Hinted
	result.Metrics = rows.Metrics(&sum.Tally)
	result.SearchReadRewards = mayReadRewards(live.Algorithm.Strategy)
	if o.resume {
		e.stored = sum.Notices
	}
	e.warn(result, sum, live)
	e.repeatWarnings()
	// The counts in the warnings of a stopped evaluation would be wrong after its resume.
	if !sum.Stopped {
		if err := live.StoreWarnings(ctx, e.dir); err != nil {
			return &result, &exit{ExitBroke, err}
		}
	}
	if err := e.plan.Warnings.Err(); err != nil {
		return &result, refused(err)
	}
	return &result, ended
}

// tasks reads the rewards of the run, and gives each row to rows.
func (e *evaluation) tasks(o evalOptions, rows *training.Evaluated) ([]evaluate.Task, error) {
	trees, err := readTrees(e.dir, o.above, rows)
	if err != nil {
		return nil, err
	}
	out := make([]evaluate.Task, len(e.all))
	for i, t := range e.all {
		out[i] = t.Task
		if tree := trees[t.tree]; tree != nil {
			out[i].Content = tree.content
			out[i].Unfinished = tree.Unfinished()
			out[i].Searched, out[i].HasUnscored = o.keepSearch, tree.hasUnscored
			for _, one := range tree.counted {
				out[i].Add(one, o.above)
			}
		}
	}
	e.pickAnswers(out, trees)
	e.noteReturned(out, trees, o.above)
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
	if t.Source != "" {
		asked = append(asked, t.Source)
	}
	return rollout.DeriveID(asked...)
}

// listedTask is what the result says about a task. The task itself can have megabytes of pictures.
type listedTask struct {
	evaluate.Task
	tree rollout.TreeID
}

// listTasks returns the tasks that can be read. The run reports the others. by is the flag --by.
func listTasks(l *job.Live, by string) (all []listedTask) {
	for t, err := range l.Schedule.Tasks() {
		if err != nil {
			continue
		}
		from := l.Sources.Of(t)
		one := evaluate.Task{ID: string(t.ID), Source: t.Source, Problem: problemOf(t, from.Single), Difficulty: columnOf(t, cmp.Or(by, "difficulty"))}
		if difficulty := from.Env.Abilities().Difficulty; difficulty != nil && by == "" {
			one.Difficulty = difficulty(t)
		}
		all = append(all, listedTask{one, l.Plan.TreeOf(t)})
	}
	return all
}
