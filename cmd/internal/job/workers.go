package job

import (
	"context"
	"errors"

	"github.com/tidwall/gjson"

	"focus/env/python"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/sandbox"
	"focus/rollout"
)

// Workers play the tasks of a job in this process or on other machines.
type Workers interface {
	// Open is called when the folder of the run is locked. It may replace the job's policy with a wrapper.
	Open(ctx context.Context, l *Live, dir string) error
	// Play plays the tasks of the run as [engine.Run] does. A group that comes from another machine has no search tree.
	Play(context.Context, Shared) error
	// CheckRows lets a worker call [Sources.Scorable] with tasks of one source. It waits for one that has joined.
	CheckRows(context.Context, []rollout.Task) error
	// Progress adds the workers and their counts to a progress report.
	Progress(*rundir.Progress)
	// Close is called when the files of the run are closed. If the run is complete, the workers end too.
	Close(complete bool) error
}

// Engine has the configuration of an engine, and the adviser that observes it.
type Engine struct {
	engine.Config
	Adviser *adviser.Adviser
}

// Shared has what [Workers] need to play a run that has begun: the configuration of the engine, its tasks, and where
// its groups go.
type Shared struct {
	Engine
	Feed engine.Feed
	Sink engine.Sink
	// Dir is the folder of the run. Trees returns the ids of the trees that are written there.
	Dir   string
	Trees func() map[rollout.TreeID]bool
	// Check makes the checks of the first rows that only a worker can make. It must be called before the first task is
	// played.
	Check func(context.Context) error
}

func (r *running) runEngine(ctx context.Context, c engine.Config, f engine.Feed, s engine.Sink) error {
	s, err := r.watchingNones(s)
	if err != nil {
		return err
	}
	s = recyclingSink{unusedRewardSink{refusingSink{s, r.live}, r.live.Sources}}
	err = r.live.Plan.Workers.Play(ctx, Shared{Engine{c, r.adviser}, f, s, r.Out, r.files.Rows.Trees, r.live.Sources.checkFirstRowsOnWorkers})
	if broken, ok := errors.AsType[*engine.BrokenError](err); ok {
		return broken // without the words about writing a group
	}
	return err
}

// thisProcess plays the tasks without other machines.
type thisProcess struct{}

func (thisProcess) Open(context.Context, *Live, string) error { return nil }
func (thisProcess) Progress(*rundir.Progress)                 {}
func (thisProcess) Close(bool) error                          { return nil }
func (thisProcess) CheckRows(context.Context, []rollout.Task) error {
	return sandbox.ErrElsewhere // on one machine, no check is left to a worker
}

func (thisProcess) Play(ctx context.Context, s Shared) error {
	return engine.Run(ctx, s.Config, s.Feed, s.Sink)
}

// TeacherModels returns the folder that each teacher has opened, by the path of the teacher's section in the job.
func (l *Live) TeacherModels() map[string]Model { return l.teachers.files }

// Python returns the host of the user's Python code.
func (l *Live) Python() *python.Host { return l.python }

// First returns the first task of the source that can be played.
func (s *Source) First() rollout.Task { return s.first }

// File returns the name of the job file.
func (p *Plan) File() string { return p.file }

// Written returns the job as the user has it now, as JSON with masked secrets.
func (p *Plan) Written() []byte { return p.written }

// SecretKeys returns the keys of the job whose values look like secrets, and are masked in the files of the run.
func (p *Plan) SecretKeys() []string { return p.secrets.Keys }

// PolicyKey returns the value of a key in the job's section `policy`, or the default of that key.
func (p *Plan) PolicyKey(key string) gjson.Result {
	keys, _ := p.registry.Policies.JSON(p.Config.Policy) // the keys were checked when the job was parsed
	return gjson.GetBytes(keys, key)
}

// recyclingSink writes a group, and then frees the memory of its training sequences for reuse. The wrapped Sink must
// not keep them.
type recyclingSink struct{ engine.Sink }

func (s recyclingSink) Write(g engine.Group) error {
	defer g.Rows.Recycle()
	return s.Sink.Write(g)
}

// refusingSink takes no group after a warning that stops the job, because that group may be the wrong one.
type refusingSink struct {
	engine.Sink
	live *Live
}

func (s refusingSink) Write(g engine.Group) error {
	s.live.Gather()
	adviser.WarnOfGroup(s.live.Plan.Warnings, g.Task.ID, g.Rows.Samples, adviser.ReportOf(g.Report))
	if err := s.live.Plan.Warnings.Err(); err != nil {
		return err
	}
	return s.Sink.Write(g)
}
