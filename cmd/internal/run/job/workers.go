package job

import (
	"context"

	"github.com/tidwall/gjson"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/rundir"
	"focus/env/python"
	"focus/internal/sandbox"
	"focus/rollout"
)

// Workers play the tasks of a job in this process or on other machines.
type Workers interface {
	// Open is called when the folder of the run is locked. It may wrap the policy.
	Open(ctx context.Context, l *Live, dir string) error
	// Play does what [engine.Run] does. Groups from other machines have no tree.
	Play(context.Context, Shared) error
	// CheckRows lets a worker call [Sources.Scorable] with tasks of one source. It waits for one that has joined.
	CheckRows(context.Context, []rollout.Task) error
	// Progress adds the workers and their counts.
	Progress(*rundir.Progress)
	// Close is called when the files of the run are closed. Workers end with a complete run.
	Close(complete bool) error
}

// Shared is a run that has begun, as its workers see it.
type Shared struct {
	engine.Config
	Feed engine.Feed
	Sink engine.Sink
	// Dir is the folder of the run, and Trees returns the trees in it.
	Dir   string
	Trees func() map[rollout.TreeID]bool
	// Check refuses the job by what only workers can find out. It comes before the first task.
	Check func(context.Context) error
}

func (r *running) runEngine(ctx context.Context, c engine.Config, f engine.Feed, s engine.Sink) error {
	s = recyclingSink{s}
	return r.live.Plan.Workers.Play(ctx, Shared{c, f, s, r.Out, r.files.Rows.Trees, r.live.Sources.checkFirstRowsOnWorkers})
}

// thisProcess plays the tasks without other machines.
type thisProcess struct{}

func (thisProcess) Open(context.Context, *Live, string) error { return nil }
func (thisProcess) Progress(*rundir.Progress)                 {}
func (thisProcess) Close(bool) error                          { return nil }
func (thisProcess) CheckRows(context.Context, []rollout.Task) error {
	return sandbox.ErrElsewhere // no kind asks for it on one machine
}

func (thisProcess) Play(ctx context.Context, s Shared) error {
	return engine.Run(ctx, s.Config, s.Feed, s.Sink)
}

// TeacherModels returns the folders that the teachers have opened, by their keys.
func (l *Live) TeacherModels() map[string]Model { return l.teachers.files }

// Python returns the host of the user's Python code.
func (l *Live) Python() *python.Host { return l.python }

// First returns a task that can be played.
func (s *Source) First() rollout.Task { return s.first }

// File returns the name of the job file.
func (p *Plan) File() string { return p.file }

// Written returns the job as the user has it now, as JSON with masked secrets.
func (p *Plan) Written() []byte { return p.written }

// SecretKeys returns the keys whose values are masked.
func (p *Plan) SecretKeys() []string { return p.secrets.Keys }

// PolicyKey returns a key of the policy, or its default.
func (p *Plan) PolicyKey(key string) gjson.Result {
	keys, _ := p.registry.Policies.JSON(p.Config.Policy) // they were checked
	return gjson.GetBytes(keys, key)
}

// recyclingSink is the last reader of the rows of a group. Its Sink must not keep them.
type recyclingSink struct{ engine.Sink }

func (s recyclingSink) Write(g engine.Group) error {
	defer g.Rows.Recycle()
	return s.Sink.Write(g)
}
