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
	"time"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/order"
	"focus/cmd/internal/run/rundir"
	"focus/dataset"
	"focus/dataset/taskfile"
	"focus/env"
	"focus/internal/config"
	"focus/internal/notice"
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
	// Took gets each group after the run has taken it.
	Took(engine.Group) error
}

var errNoReplies = errors.New("the run of a trainer keeps no log of replies to reuse, because its weights change")

// Driven is a running job as its driver sees it.
type Driven struct {
	*Live
	Dir      string
	Metadata dataset.Metadata
	// TasksHash changes with the tasks and their order, but not with their number of epochs.
	TasksHash string

	// CountRest counts a task that is left out of an epoch.
	CountRest func()

	feed *feed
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

func (Trainer) frees(key string) bool { return freeWhenDriven.MatchString(key) }

// tasks returns none if all will come from the driver.
func (Trainer) tasks(ctx context.Context, p *Plan, e env.Env) (TaskSet, error) {
	if t := p.Config.Tasks; p.Source == "" && t.Path == nil && t.Count == 0 && e.Abilities().List == nil {
		return taskList{}, nil
	}
	return p.tasks(ctx, e)
}

func (t Trainer) play(ctx context.Context, r *running, f *feed, c engine.Config) (complete bool, err error) {
	l := r.live
	c.FlushAfter = func() time.Duration { return min(r.sealEvery(), time.Minute) }
	run := Driven{
		Live:      l,
		Dir:       r.Out,
		Metadata:  r.metadata,
		TasksHash: rollout.DeriveID(l.Sources.fingerprint(), l.Schedule.Order().Hash()),
		CountRest: func() { r.rested.Add(1) },
		feed:      f,
	}
	err = t.Driver.Begin(ctx, run, &c)
	if ctx.Err() != nil {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return true, r.runEngine(ctx, c, t.Driver, driverSink{r, t.Driver})
}

// driverSink gives each group to the driver after the run has taken it.
type driverSink struct {
	engine.Sink
	driver Driver
}

func (t driverSink) Write(g engine.Group) error {
	if err := t.Sink.Write(g); err != nil {
		return err
	}
	return t.driver.Took(g)
}

// Task returns a task of the job. It is not playable if the job skips it.
func (d Driven) Task(ctx context.Context, p order.Pick) (t rollout.Task, playable bool, err error) {
	return d.feed.task(ctx, p)
}

// Forget drops the replies of a task that is not played again under this key.
func (d Driven) Forget(key rollout.TaskID) { d.feed.log.Forget(key) }

// LoadWeights loads a checkpoint into the policy. It does not end with ctx, because that would leave
// some servers updated and others paused.
func (d Driven) LoadWeights(ctx context.Context, path string, version rollout.PolicyVersion) error {
	load := func() error { return d.Model.Can.LoadWeights(context.WithoutCancel(ctx), path, version) }
	if d.Model.Can.Servers == nil {
		return load()
	}
	return rundir.Weights{Version: version, Checkpoint: path}.Loading(d.Dir, load)
}

// rowsFile names the file with the rows of a trainer's call. The Python package numbers a call if it must
// recognise the origins of its rows, to give objects the values that JSON cannot carry.
func rowsFile(call uint) string {
	if call == 0 {
		return "rows.jsonl"
	}
	return fmt.Sprintf("call-%d/rows.jsonl", call)
}

// WithRows calls a function with a file of the rows of a call.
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

// TasksOf reads rows as those of a source's file, and refuses them if one is bad. Call it from one
// goroutine at a time.
func (d Driven) TasksOf(ctx context.Context, source string, rows []json.RawMessage, call uint) (tasks []rollout.Task, err error) {
	i := slices.IndexFunc(d.Sources, func(s *Source) bool { return s.Plan.Source == source })
	if i < 0 {
		return nil, fmt.Errorf("source: the job has none with the name %q; rows need the name of one if the job has a mixture", source)
	}
	distinct, place := distinctRows(rows)
	s := d.Sources[i]
	if s.fed == 0 && s.Plan.Config.Tasks.MaxRest > 0 {
		s.Plan.Warnings.WarnEach(notice.KeyUnused, "tasks.max_rest does not apply to rows that the trainer brings: all of them are run")
	}
	var read taskList
	origin := func(row int) string { return fmt.Sprintf("%s:%d", rowsFile(call), row+1) }
	origins := make([]string, len(distinct))
	for at, row := range slices.Backward(rows) {
		origins[place[string(row)]] = origin(at)
	}
	err = WithRows(distinct, call, func(path string) error {
		read, err = s.read(ctx, path, origins)
		return err
	})
	if err != nil {
		return nil, err
	}
	anySolved := slices.ContainsFunc(read, func(t rollout.Task) bool { return t.Solved != nil })
	if c := s.Plan.Config.Tasks.Start; s.fed == 0 && c.On() && !c.Own && !anySolved {
		s.Plan.Warnings.WarnEach(notice.StartAtRoot, "tasks.start: none of the first rows of the trainer has a solved conversation in "+c.Column+c.From+", so they start at the root")
	}
	for at, row := range rows {
		t := read[place[string(row)]]
		t.Origin = origin(at)
		t.Index = s.fed // Python workers are chosen by it
		tasks = append(tasks, t)
		s.fed++
	}
	if s.Player == nil {
		return tasks, d.openForRows(ctx, s, read)
	}
	// The player was built for rows without tools, and would not show the model those of these rows.
	if read.HasTools() && s.Env.Abilities().RowTools && !s.agent.RowTools {
		return nil, errors.New("these rows declare tools, and the first rows of the job did not: begin with rows that do")
	}
	return tasks, nil
}

// distinctRows returns each row once, and its place in that list by its text. A file must not have an id
// twice, but a trainer may ask for a row twice.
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

// openForRows opens the player of a source that has no tasks of its own, with the first rows of the driver.
func (d Driven) openForRows(ctx context.Context, s *Source, rows taskList) error {
	s.Tasks = rows
	s.first = rows[0]
	if err := d.checker.checkStrategy(s); err != nil {
		return err
	}
	err := d.openPlayer(ctx, s, Deps{Seed: d.Plan.Config.Seed, Run: d.Plan.RunID(), Python: d.python, Sandboxes: &d.sandboxes, Context: ctx, Notice: d.Plan.Warnings.Beside(nil)})
	if err != nil {
		s.Player = nil // the next rows try again
	}
	return err
}

// read returns all tasks of another file than the source's own, with one of the origins each.
func (s *Source) read(ctx context.Context, path string, origins []string) (tasks taskList, err error) {
	other := &Source{Source: s.Source, Env: s.Env, Plan: new(*s.Plan)}
	t := &other.Plan.Config.Tasks
	t.Path = config.Paths{path}
	t.Subset = ""
	t.Split = ""
	t.Offset = 0
	t.Count = 0
	t.JSONColumns = nil
	t.SkipBadRows = false
	other.Plan.PictureFolder = "." // the file is only a temporary copy of the rows
	if s.fed > 0 {
		other.Plan.Warnings = nil // each copy has another name, so the same warnings would look new
	}
	err = other.Plan.eachRow(ctx, func(task rollout.Task, _ taskfile.Columns) error {
		if len(tasks) == len(origins) {
			return errors.New("rows: each must be one task")
		}
		task.Origin = origins[len(tasks)]
		task, err := s.complete(task)
		if err != nil {
			return err
		}
		tasks = append(tasks, task)
		return other.playable(ctx, task)
	})
	if err != nil {
		return nil, err
	}
	err = s.scorable(tasks...)
	if errors.Is(err, sandbox.ErrElsewhere) {
		return tasks, nil // [Driven.CheckOnWorkers] does the rest
	}
	return tasks, err
}

// freeWhenDriven matches the keys that a driven job may change when it is started again: where its weights
// come from, and how long it goes on.
var freeWhenDriven = regexp.MustCompile(`^policy\.(model|version|tokenizer)$|\btasks\.epochs$`)
