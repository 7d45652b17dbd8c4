package job

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidwall/gjson"

	"focus/cmd/internal/job/order"
	"focus/dataset"
	"focus/dataset/taskfile"
	"focus/env"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/config"
	"focus/internal/fault/notice"
	"focus/internal/sandbox"
	"focus/rollout"
)

// Driver decides which tasks a job plays and when, in place of their order in the job file. The weights
// of such a job change, so its log of replies serves only the process that wrote it.
type Driver interface {
	engine.Feed
	// Begin is called when the files of the run are open, and may change how the engine plays. If the
	// job has no tasks of its own, it must wait until [Driven.TasksOf] has returned some.
	Begin(context.Context, Driven, *engine.Config) error
	// Took is called with each group after the run has written it.
	Took(engine.Group) error
	// Watch runs beside the job, from before Begin until its context ends.
	Watch(context.Context)
}

var errNoReplies = errors.New("the run of a trainer keeps no log of replies to reuse, because its weights change")

// Driven is a running job that serves a trainer, with the functions that the job's [Driver] needs.
type Driven struct {
	*Live
	Dir      string
	Metadata dataset.Metadata
	// TasksHash is a hash of the tasks and their order. The number of epochs does not change it.
	TasksHash string

	// Adviser observes the engine.
	Adviser *adviser.Adviser
	// CountRest counts a task that tasks.max_rest leaves out of an epoch.
	CountRest func()
	// ReportTrainer gives the summary the trainer's share of the time so far.
	ReportTrainer func(tally.Trainer)

	feed *feed
	sink *driverSink
}

// Trainer is the mode of a job that serves a trainer, which decides what is played.
type Trainer struct {
	Batch
	Driver Driver
}

// Driven reports whether the job serves a trainer. Its run then keeps neither all rows nor old replies.
func (p *Plan) Driven() bool {
	_, driven := p.Mode.(Trainer)
	return driven
}

func (Trainer) mayChangeOnResume(key string) bool { return freeWhenDriven.MatchString(key) }

// tasks returns the tasks of a source. The list is empty if the source names no tasks, because the trainer then brings
// its rows.
func (Trainer) tasks(ctx context.Context, p *Plan, e env.Env) (TaskSet, error) {
	if t := p.Config.Tasks; t.Path == nil && t.Count == 0 && e.Abilities().List == nil {
		return taskList{}, nil
	}
	return p.tasks(ctx, e)
}

func (t Trainer) play(ctx context.Context, r *running, f *feed, c engine.Config) (complete bool, err error) {
	l := r.live
	c.FlushAfter = func() time.Duration { return min(r.sealEvery(), time.Minute) }
	sink := &driverSink{run: r, driver: t.Driver}
	run := Driven{
		Live:          l,
		Dir:           r.Out,
		Metadata:      r.metadata,
		TasksHash:     rollout.DeriveID(l.Sources.fingerprint(), l.Schedule.Order().Hash()),
		Adviser:       r.adviser,
		CountRest:     func() { r.rested.Add(1) },
		ReportTrainer: r.timeAccount.setTrainer,
		feed:          f,
		sink:          sink,
	}
	watching, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { t.Driver.Watch(watching) })
	defer watcher.Wait()
	defer stop()
	err = t.Driver.Begin(ctx, run, &c)
	if ctx.Err() != nil {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	defer sink.close()
	return true, r.runEngine(ctx, c, t.Driver, sink)
}

// Task returns the task that the order of tasks has picked. playable is false if the job skips that task.
func (d Driven) Task(ctx context.Context, p order.Pick) (t rollout.Task, playable bool, err error) {
	return d.feed.task(ctx, p)
}

// Forget drops the logged replies of a task that will not be played again under this key.
func (d Driven) Forget(key rollout.TaskID) { d.feed.log.Forget(key) }

// LoadWeights loads a checkpoint into the policy. The end of ctx does not interrupt the loading, because that would
// leave some servers updated and others paused.
func (d Driven) LoadWeights(ctx context.Context, path string, version rollout.PolicyVersion) error {
	load := func() error { return d.Model.Can.Control().LoadWeights(context.WithoutCancel(ctx), path, version) }
	if !d.Model.Can.HasServers() {
		return load()
	}
	return rundir.Weights{Version: version, Checkpoint: path}.Loading(d.Claim, d.Dir, load)
}

// Reload gives the checkpoint of the last update to the servers that have restarted; see [policy.Backend.Reload].
func (d Driven) Reload(ctx context.Context, path string, version rollout.PolicyVersion, unchanged func() error) error {
	return rundir.Weights{Version: version, Checkpoint: path}.Loading(d.Claim, d.Dir, func() error {
		// A load that is cut off can leave a server paused. The error of ctx tells the next start to finish it.
		return errors.Join(d.Model.Can.Control().Reload(ctx, path, unchanged), ctx.Err())
	})
}

// rowsFile returns the name of the temporary file with the rows that a trainer has passed in one call. The Python
// package numbers its calls if it must recognise a row by this name later, to give the user's objects the values of the
// row that JSON cannot carry.
func rowsFile(call uint) string {
	if call == 0 {
		return "rows.jsonl"
	}
	return fmt.Sprintf("call-%d/rows.jsonl", call)
}

// WithRows writes the rows that a trainer has passed in one call to a temporary file, and calls use with its path.
func WithRows(rows []json.RawMessage, call uint, use func(path string) error) (err error) {
	var text bytes.Buffer
	for _, row := range rows {
		if err := json.Compact(&text, row); err != nil {
			return err
		}
		text.WriteByte('\n')
	}
	dir, err := os.MkdirTemp("", "focus-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	path := filepath.Join(dir, rowsFile(call))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(path, text.Bytes(), 0o600); err != nil {
		return err
	}
	return use(path)
}

// TasksOf turns rows from a trainer into tasks, with the settings for the dataset of the named source. It refuses all
// rows if one is bad. Call it from one goroutine at a time.
func (d Driven) TasksOf(ctx context.Context, source string, rows []json.RawMessage, call uint) (tasks []rollout.Task, err error) {
	i := slices.IndexFunc(d.Sources, func(s *Source) bool { return s.Plan.Source == source })
	if i < 0 {
		return nil, fmt.Errorf("source: the job has none with the name %q; rows need the name of one if the job has a mixture", source)
	}
	distinct, place := distinctRows(rows)
	s := d.Sources[i]
	if s.rowsFromTrainer == 0 && s.Plan.Config.Tasks.MaxRest > 0 {
		s.Plan.Warnings.WarnEach(notice.KeyUnused, "tasks.max_rest does not apply to rows that the trainer brings: all of them are run")
	}
	var read taskList
	origin := func(row int) string { return fmt.Sprintf("%s:%d", rowsFile(call), row+1) }
	origins := make([]string, len(distinct))
	for at, row := range slices.Backward(rows) {
		origins[place[string(row)]] = origin(at)
	}
	err = WithRows(distinct, call, func(path string) error {
		read, err = s.readRows(ctx, path, origins)
		return err
	})
	if err != nil {
		return nil, err
	}
	anySolved := slices.ContainsFunc(read, func(t rollout.Task) bool { return t.Solved != nil })
	if c := s.Plan.Config.Tasks.Start; s.rowsFromTrainer == 0 && c.On() && !c.Own && !anySolved {
		s.Plan.Warnings.WarnEach(notice.StartAtRoot, "tasks.start: none of the first rows of the trainer has a solved conversation in "+c.Column+c.From+", so they start at the root")
	}
	for at, row := range rows {
		t := read[place[string(row)]]
		t.Origin = origin(at)
		t.Index = s.rowsFromTrainer // the index chooses the Python worker of the task
		tasks = append(tasks, t)
		s.rowsFromTrainer++
	}
	if s.Player == nil {
		return tasks, d.openForRows(ctx, s, read, read[0])
	}
	// The agent loop was built for rows without tools, so it would not show the model the tools that these rows
	// declare.
	if read.HasTools() && s.Env.Abilities().RowTools && !s.agent.RowTools {
		return nil, errors.New("these rows declare tools, and the first rows of the job did not: begin with rows that do")
	}
	return tasks, nil
}

// distinctRows returns the rows without repeats, and a map from the text of each row to its index in that list. A
// dataset must not have an id twice, but a trainer may ask for a row twice.
func distinctRows(rows []json.RawMessage) (distinct []json.RawMessage, place map[string]int) {
	place = map[string]int{}
	for _, row := range rows {
		if _, seen := place[string(row)]; !seen {
			place[string(row)] = len(distinct)
			distinct = append(distinct, row)
		}
	}
	return distinct, place
}

// readRows reads and checks all tasks of a file of rows from a trainer, with the settings of this source. origins has
// the name of each row for messages.
func (s *Source) readRows(ctx context.Context, path string, origins []string) (tasks taskList, err error) {
	other := &Source{Source: s.Source, Env: s.Env, Plan: new(*s.Plan)}
	other.toolsChecked.Store(true) // s checks them, because only its warnings reach the user in each call
	t := &other.Plan.Config.Tasks
	t.Path = config.Paths{path}
	t.Subset = ""
	t.Split = ""
	t.Offset = 0
	t.Count = 0
	t.JSONColumns = nil
	t.SkipBadRows = false
	other.Plan.PictureFolder = "." // the file is only a temporary copy of the rows
	if s.rowsFromTrainer > 0 {
		other.Plan.Warnings = nil // each copy has another name, so the same warnings would look new
	}
	err = other.Plan.eachRowOfSet(ctx, func(set *taskfile.Set, _ int, task rollout.Task, _ taskfile.Columns) error {
		if len(tasks) == len(origins) {
			return errors.New("rows: each must be one task")
		}
		task.Origin = origins[len(tasks)]
		task.Original.Empty = nullColumns(task)
		task, err := s.withSettings(task)
		if err != nil {
			return err
		}
		tasks = append(tasks, task)
		if err := other.playable(ctx, task); err != nil {
			return err
		}
		return errors.Join(s.refuseMisread(ctx, set), s.warnOfUnreadTools(ctx, task))
	})
	if err != nil {
		return nil, err
	}
	err = s.scorable(tasks...)
	if refusal := s.Plan.Warnings.Err(); refusal != nil {
		return nil, refusal
	}
	if errors.Is(err, sandbox.ErrElsewhere) {
		return tasks, nil // [Driven.CheckOnWorkers] makes the checks that need a sandbox
	}
	return tasks, err
}

// nullColumns returns the columns that are null in a row from a trainer. Trainers take their rows from tables, so
// such a null may stand for a missing value.
func nullColumns(t rollout.Task) (names []string) {
	for name, value := range gjson.ParseBytes(t.OriginalRow()).ForEach {
		if value.Type == gjson.Null {
			names = append(names, strings.Clone(name.Str)) // without the memory of the row
		}
	}
	return names
}

// freeWhenDriven matches the keys that the job of a trainer may change when it is resumed: where its weights come from,
// and how many epochs it has.
var freeWhenDriven = regexp.MustCompile(`^policy\.(model|version|tokenizer)$|\btasks\.epochs$`)
