package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"focus/cmd/internal/job/starts"
	"focus/dataset/taskfile"
	"focus/env"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/internal/turn/opening"
	"focus/rollout"
)

// Tasks says which tasks are played.
type Tasks struct {
	// Path of the dataset: a JSONL, JSON, CSV, TSV, Parquet or Arrow file, a folder, a pattern such as data/*.parquet,
	// hf://datasets/OWNER/NAME, or a list of these. With `env: terminal`, also a task folder of Harbor or
	// Terminal-Bench, or a folder of them. `tasks: train.parquet` is short for `tasks: {path: train.parquet}`. Default:
	// the environment makes the tasks, as calculator, countdown and notes can.
	Path config.Paths `yaml:"path,short" resume:"free"`
	// Subset of a folder or of a dataset on the hub, such as main. Default: its default subset.
	Subset string `yaml:"subset" resume:"free"`
	// Split of a folder or of a dataset on the hub, or the key of the rows in a file that is one JSON
	// object. Default: train, or else the only one.
	Split string `yaml:"split" resume:"free"`
	// Count is the number of tasks to run. Default: every task of the file. It is
	// required if the environment makes the tasks.
	Count int `yaml:"count"`
	// Offset is the number of tasks to skip at the beginning. Default 0.
	Offset int `yaml:"offset"`
	// Shuffle runs the tasks in a random order, which comes from `seed` and is new in each epoch.
	// `offset` and `count` choose the tasks first. Default false.
	Shuffle bool `yaml:"shuffle"`
	// Epochs is how often each task is run. A task that comes again gets new samples. Default 1.
	Epochs int `yaml:"epochs"`
	// MaxRest skips tasks with zero variance. A task whose rollouts all had the same reward is left out of the next
	// epochs, for at most this many epochs in a row. Try 8. Default 0: each epoch has every task.
	MaxRest int `yaml:"max_rest"`
	// Start lets rollouts begin within a solved conversation of their task. Default: they begin at the start of the
	// task.
	Start starts.Config `yaml:"start"`
	// SkipBadRows leaves out rows that cannot be read, run or scored, or whose prompt fills the
	// model's context length. The run lists them in skipped.jsonl. Default false: such a row stops the job.
	SkipBadRows bool `yaml:"skip_bad_rows" resume:"free"`
	// MaxPromptTokens leaves out rows with a longer prompt, and lists them in skipped.jsonl. Default:
	// no limit.
	MaxPromptTokens int `yaml:"max_prompt_tokens"`
	// System is the system message of each row that has none. Use it to tell the model how
	// to answer. Default: none.
	System string `yaml:"system"`
	// TemplateKwargs are variables that the chat template gets for these tasks, such as {enable_thinking: false}.
	// Default: none.
	TemplateKwargs map[string]any `yaml:"chat_template_kwargs,omitempty"`
	// Columns says which columns of the dataset have the prompt, the answer and so on.
	// Default: focus looks for the names that are usual. `focus tasks JOB.yaml` shows
	// what it found.
	Columns taskfile.Columns `yaml:"columns"`
	// JSONColumns are the columns of a CSV file whose cells are numbers, lists or objects.
	// Default: every cell is a text.
	JSONColumns []string `yaml:"json_columns"`
	// Header names the columns of a CSV or TSV file that has no header, such as [question, answer].
	// Default: the file has a header.
	Header []string `yaml:"header"`
	// Quotes says whether quotes enclose the cells of a CSV or TSV file. With false they are plain
	// characters. Default: they do, unless the first lines of a TSV file show otherwise.
	Quotes *bool `yaml:"quotes"`
	// Choices is the column with the options of a multiple-choice question, which are added to the
	// prompt with the letters A, B and so on; `none` adds nothing. Default: they are added if the row
	// has a column such as choices or options, and the prompt does not show them.
	Choices string `yaml:"choices"`
	// Prefill lets the model continue a message of the assistant at the end of the prompt. Its
	// tokens are not trained. With false the message is cut off. Default: false, with a warning.
	Prefill *bool `yaml:"prefill"`
	// IgnoreMedia runs only the text of rows with images, video or sound. Default false: the model sees the images, and
	// rows with video or sound are bad rows.
	IgnoreMedia bool `yaml:"ignore_media" resume:"free"`
	// DownloadPictures fetches the images that rows give as http or https addresses, just before their task runs.
	// Default false: such rows are bad rows.
	DownloadPictures bool `yaml:"download_pictures"`
	// PictureFolder is where the relative paths of images begin. Default: the folder of the row's file, and the working
	// directory for rows from a trainer.
	PictureFolder string `yaml:"picture_folder,omitempty" resume:"free"`
}

// epochs returns how often each task is played.
func (t Tasks) epochs() int { return max(1, t.Epochs) }

// prefills reports whether the model continues a message of the assistant at the end of a prompt.
func (t Tasks) prefills() bool { return t.Prefill != nil && *t.Prefill }

// keysWithoutDataset returns the keys under `tasks` that work only with a dataset, if the job sets them and has no
// tasks.path.
func (t Tasks) keysWithoutDataset(can env.Abilities) (keys []string) {
	for key, set := range map[string]bool{
		"columns": t.Columns != taskfile.Columns{}, "system": t.System != "" && !can.WritesPrompt, "subset": t.Subset != "", "split": t.Split != "",
		"json_columns": t.JSONColumns != nil, "choices": t.Choices != "", "prefill": t.Prefill != nil, "ignore_media": t.IgnoreMedia,
		"header": t.Header != nil, "quotes": t.Quotes != nil, "download_pictures": t.DownloadPictures, "picture_folder": t.PictureFolder != "",
	} {
		if set && t.Path == nil {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// withSystem adds the system message of tasks.system to a task that the environment has made.
func (t Tasks) withSystem(can env.Abilities, task rollout.Task) rollout.Task {
	if t.System != "" && can.WritesPrompt {
		task.Messages = opening.Of(opening.Parts{System: []rollout.Message{rollout.System(t.System)}, Prompt: task.Messages})
	}
	return task
}

// hubDataset matches a name as load_dataset takes it, such as openai/gsm8k.
var hubDataset = regexp.MustCompile(`^\w[\w.-]*/[\w-]+$`)

// openTasks opens the dataset, and refuses one without rows.
func (p *Plan) openTasks(ctx context.Context) (*taskfile.Set, error) {
	t := p.Config.Tasks
	if folder := FileOrFolder(t.PictureFolder); t.PictureFolder != "" && (folder == nil || !folder.IsDir()) {
		return nil, fmt.Errorf("tasks.picture_folder: there is no folder %q: name the one in which the paths of the rows begin", t.PictureFolder)
	}
	// A user can look at the rows although the environment or a reward cannot be built. A job that is run reports that
	// error elsewhere.
	kinds, err := p.needs(ctx)
	if err != nil {
		p.Warnings.WarnEach(notice.TaskGuess, fmt.Sprintf("a job may read these rows otherwise, because one of its parts cannot be built here: %v", err))
	}
	set, err := taskfile.Open(ctx, taskfile.Config{
		Paths: t.Path, Subset: t.Subset, Split: t.Split, Columns: t.Columns, Offset: t.Offset, Count: t.Count,
		JSONColumns: t.JSONColumns, System: t.System, Choices: t.Choices, Prefill: t.Prefill, IgnoreMedia: t.IgnoreMedia, Notice: p.progress(), Warnings: p.Warnings,
		Solved: t.Start.Column, Header: t.Header, Quotes: t.Quotes, Terminal: kinds.Terminal, Code: kinds.Code,
		DownloadPictures: t.DownloadPictures, PictureFolder: cmp.Or(t.PictureFolder, p.PictureFolder),
		PromptOptional: kinds.WritesPrompt,
	})
	switch {
	case errors.Is(err, fs.ErrNotExist) && len(t.Path) == 1 && hubDataset.MatchString(t.Path[0]):
		return nil, fmt.Errorf("%w; for a dataset on Hugging Face, write `tasks: {path: \"hf://datasets/%s\"}`", err, t.Path[0])
	case err != nil || set.Len() > 0:
		return set, err
	case t.Offset == 0:
		err = fmt.Errorf("tasks.path: %s has no rows", t.Path)
	default:
		err = fmt.Errorf("tasks.offset: %d is too large: %s has no rows after it", t.Offset, t.Path)
	}
	return nil, errors.Join(err, set.Close())
}

// TaskSet has the tasks of a source. There is at least one task, unless a trainer brings all rows.
type TaskSet interface {
	Len() int
	Task(i int) (rollout.Task, error)
	// Fingerprint returns a hash of the tasks, by which a resumed run notices that they have changed.
	Fingerprint() string
	// HasTools reports whether a row declares tools.
	HasTools() bool
}

// taskList is a TaskSet in memory.
type taskList []rollout.Task

func (l taskList) Len() int                         { return len(l) }
func (l taskList) Task(i int) (rollout.Task, error) { return l[i], nil }
func (l taskList) Fingerprint() string              { return wiring.HashOf(slices.Values(l)) }
func (l taskList) HasTools() bool {
	return slices.ContainsFunc(l, func(t rollout.Task) bool { return len(t.Tools) > 0 })
}

// tasks reads the tasks from the file, or lets the environment make them.
func (p *Plan) tasks(ctx context.Context, environment env.Env) (TaskSet, error) {
	t := p.Config.Tasks
	can := environment.Abilities()
	if keys := t.keysWithoutDataset(can); keys != nil {
		return nil, fmt.Errorf("tasks.%s: is only for a dataset: name it with tasks.path", strings.Join(keys, ", tasks."))
	}
	if t.Path == nil {
		if can.List == nil && can.Task != nil && t.Count > maxListed {
			return generate(ctx, t.Count, func(i int) rollout.Task { return t.withSystem(can, can.Task(p.Config.Seed, t.Offset+i)) })
		}
		made, err := p.madeTasks(ctx, environment)
		if err != nil {
			return nil, err
		}
		return taskList(made), p.checkCount("the environment "+p.Config.Env.Kind, len(made))
	}
	set, err := p.openTasks(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.checkCount(t.Path.String(), set.Len()); err != nil {
		return nil, errors.Join(err, set.Close())
	}
	return set, nil
}

// checkCount refuses a value of tasks.count that is larger than the number of tasks that the dataset or the environment
// has.
func (p *Plan) checkCount(from string, have int) error {
	if t := p.Config.Tasks; have < t.Count && !p.Fewer {
		return fmt.Errorf("tasks.count: %d is too large: %s has %d tasks after the offset %d", t.Count, from, have, t.Offset)
	}
	return nil
}

// tasksWanted returns how many tasks of its own an environment must have for this job, or 0 if any number will do.
func (p *Plan) tasksWanted() int {
	t := p.Config.Tasks
	if t.Count == 0 {
		return 0
	}
	return t.Offset + t.Count
}

// madeTasks returns the tasks that the environment makes itself, for a source without a dataset.
func (p *Plan) madeTasks(ctx context.Context, environment env.Env) ([]rollout.Task, error) {
	t := p.Config.Tasks
	can := environment.Abilities()
	if can.List == nil && can.Task == nil {
		return nil, fmt.Errorf("tasks.path: is missing: the environment %q does not make tasks, so they must come from a file", p.Config.Env.Kind)
	}
	if can.List == nil && t.Count < 1 {
		return nil, fmt.Errorf("tasks.count: is missing: set how many tasks the environment %s makes, or name a dataset with tasks.path", p.Config.Env.Kind)
	}
	rows, err := wiring.MakeTasks(ctx, can, p.Config.Seed, t.Offset, t.Count)
	if err == nil && len(rows) == 0 {
		err = errors.New("it has no tasks from tasks.offset on")
	}
	if err != nil {
		return nil, fmt.Errorf("list the tasks of the environment %s: %w", p.Config.Env.Kind, err)
	}
	for i, row := range rows {
		rows[i] = t.withSystem(can, row)
	}
	return rows, nil
}
