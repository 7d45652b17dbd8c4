package job

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/run/tally"
	"focus/env"
	"focus/env/python"
	"focus/internal/replies"
	"focus/internal/secret"
	"focus/rollout"
)

// Part is the mode of a job on a worker. It stands for what only the owner opens. It has no secrets.
type Part struct {
	Batch
	RunID rollout.RunID
	// Sources stand for the tasks of each source while the job is opened.
	Sources map[string]firstTask
	// RootWeights are the owner's, so that all workers weigh their trees alike.
	RootWeights map[string]rundir.RootWeight
	// Code and Header describe the Python files and the policy that a worker must have.
	Code   map[string]string
	Header replies.Header
	// Absent is the description of the policy of a job that plays from the replies of another run, without a server.
	Absent []byte
	// Expansions stand for that server in prompts with pictures.
	Expansions Expansions
	// Unchecked says that the owner has left out checks that need a sandbox.
	Unchecked bool
	// Machine has the names of what the code finds on the owner.
	Machine python.Machine
	// Mirror and ModelDir are the worker's copies of the owner's files and of the model's folder.
	Mirror, ModelDir string
	// Teachers describes those of the owner, as JSON. TeacherDirs are the worker's copies of their folders.
	Teachers    []byte
	TeacherDirs map[string]string
}

// firstTask is the [TaskSet] of a worker.
type firstTask struct {
	First rollout.Task
	Tools bool
}

func (f firstTask) Len() int                       { return 1 }
func (f firstTask) Task(int) (rollout.Task, error) { return f.First, nil }
func (f firstTask) Fingerprint() string            { return "" }
func (f firstTask) HasTools() bool                 { return f.Tools }

// Part describes the job for its workers, without Machine and the copies.
func (l *Live) Part() (a Part, err error) {
	a = Part{RunID: l.Plan.RunID(), Sources: map[string]firstTask{}, Code: l.python.Files(), Header: engine.HeaderOf(l.Model.Policy)}
	a.RootWeights = l.Sources.rootWeights(l.Plan.rootWeights)
	a.Unchecked = l.sandboxes.Unchecked()
	for _, s := range l.Sources {
		a.Sources[s.Plan.Source] = firstTask{s.first, s.agent.RowTools}
	}
	a.Teachers, err = json.Marshal(l.teachers.described)
	if err != nil {
		return a, err
	}
	gone, ok := l.Sources[0].agent.Policy.(absent)
	if !ok {
		return a, nil
	}
	a.Expansions, err = gone.old.expansions()
	if err != nil {
		return a, err
	}
	a.Absent, err = json.Marshal(l.Model.Can.Description)
	return a, err
}

// FirstTasks returns the tasks that stand for the sources.
func (a Part) FirstTasks() (tasks []rollout.Task) {
	for _, s := range a.Sources {
		tasks = append(tasks, s.First)
	}
	return tasks
}

func (a Part) runID(*Plan) rollout.RunID { return a.RunID }

func (a Part) prepare(l *Live) {
	l.Plan.rootWeights = a.RootWeights
	l.Model.Files.Folder = a.ModelDir
	l.python.StandIn(a.Machine, a.Mirror)
}

func (a Part) tasks(_ context.Context, p *Plan, _ env.Env) (TaskSet, error) {
	return a.Sources[p.Source], nil
}

// checkFirst shows the environment a task, as the owner did. The owner checks the rows.
func (a Part) checkFirst(ctx context.Context, s *Source) error {
	s.first = a.Sources[s.Plan.Source].First
	can := s.Env.Abilities()
	makesTasks := s.Plan.Config.Tasks.Path == nil && (can.Task != nil || can.List != nil)
	if can.CheckTask != nil && (!makesTasks || can.WritesPrompt) {
		return can.CheckTask(ctx, s.first)
	}
	return nil
}

// probe leaves out a server that the owner has not probed either.
func (a Part) probe(ctx context.Context, l *Live) error {
	if a.Absent == nil {
		return a.Batch.probe(ctx, l)
	}
	var run rundir.File
	err := json.Unmarshal(a.Absent, &run.Policy)
	old := &reused{dir: "the reused run", run: run, header: a.Header, expansions: func() (Expansions, error) { return a.Expansions, nil }}
	l.Model.Policy = old.withoutServer(l.Model.Policy)
	return err
}

// Same refuses other code or another model than the owner's.
func (a Part) Same(l *Live) error {
	code := l.python.Files()
	for _, name := range slices.Sorted(maps.Keys(a.Code)) {
		if sum, loaded := code[name]; loaded && sum != a.Code[name] {
			return fmt.Errorf("%s is not the file that the coordinator has loaded: install the same version here, or start the coordinator again", name)
		}
	}
	now := engine.HeaderOf(l.Model.Policy)
	now.Weights = a.Header.Weights // they can change during a run
	if changed := describe(a.Header.Differences(now)); changed != "" {
		return fmt.Errorf("the model is not that of the coordinator: %s", changed)
	}
	return l.teachers.same(a.teachers())
}

func (a Part) teachers() (all map[string]rundir.Teacher) {
	_ = json.Unmarshal(a.Teachers, &all) // the owner has written it; any other job has none
	return all
}

// Begin opens the logs of a worker in dir, and returns how its engine plays. before has the counts of the run so far.
func (a Part) Begin(ctx context.Context, l *Live, dir string, limit rundir.SizeLimit, before tally.Tally) (c engine.Config, _ error) {
	if err := l.Sources.keepSessions(ctx, dir); err != nil {
		return c, err
	}
	log, err := replies.Open(filepath.Join(dir, rundir.RepliesName), a.Header)
	if err != nil {
		return c, err
	}
	log.RotateBytes = limit.Replies()
	log.Exported = true
	printed := secret.Log(ctx, rundir.Printed(filepath.Dir(dir), limit))
	l.python.LogTo(printed)
	l.closers.addForLast(printed.Close)
	l.closers.add(log.Close)
	return l.engine(log, tally.TotalsFrom(before)), nil
}
