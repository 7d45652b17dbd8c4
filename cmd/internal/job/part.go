package job

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"focus/env"
	"focus/env/python"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/secret"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// Part is the mode of a job on a worker. It carries what the worker needs of the things that only the coordinator
// opens, such as the dataset. It has no secrets.
type Part struct {
	Batch
	RunID rollout.RunID
	// Sources has one task of each source, which replaces the dataset while the worker opens the job. It lacks the
	// sources that still wait for rows from a trainer; see [Live.OpenFor].
	Sources map[string]firstTask
	// RootWeights are the weights that the coordinator has fixed for the trees of each source, so that all workers
	// weigh their trees alike.
	RootWeights map[string]rundir.RootWeight
	// Code and Header describe the Python files and the policy that a worker must have.
	Code   map[string]string
	Header replies.Header
	// OtherLimits is for the worker's log; see [replies.Log].OtherLimits.
	OtherLimits []int
	// Absent describes the policy, as JSON, if the job has no server and plays only from the replies of another run.
	Absent []byte
	// Expansions has the token ids of images for a job that has no server to ask for them.
	Expansions Expansions
	// Unchecked says that the coordinator has left out checks that need a sandbox.
	Unchecked bool
	// Machine names what the user's Python code finds on the coordinator's machine, such as environment variables.
	Machine python.Machine
	// Mirror and ModelDir are the worker's copies of the coordinator's files and of the model's folder.
	Mirror, ModelDir string
	// Teachers describes the coordinator's teachers, as JSON. TeacherDirs are the worker's copies of the teachers'
	// folders.
	Teachers    []byte
	TeacherDirs map[string]string
}

// firstTask is the [TaskSet] of a source on a worker. It has a single task, with which the worker makes its checks at
// the start.
type firstTask struct {
	First rollout.Task
	Tools bool
}

func (f firstTask) Len() int                       { return 1 }
func (f firstTask) Task(int) (rollout.Task, error) { return f.First, nil }
func (f firstTask) Fingerprint() string            { return "" }
func (f firstTask) HasTools() bool                 { return f.Tools }

// Part describes the job for its workers. The caller fills in Machine and the paths of the worker's copies.
func (l *Live) Part() (a Part, err error) {
	l.opening.Lock()
	defer l.opening.Unlock()
	a = Part{RunID: l.Plan.RunID(), Sources: map[string]firstTask{}, Code: l.python.Files(), Header: engine.HeaderOf(l.Model.Policy)}
	a.RootWeights = l.Sources.rootWeights(l.Plan.rootWeights)
	a.OtherLimits = l.store.otherLimits()
	a.Unchecked = l.sandboxes.Unchecked()
	for _, s := range l.Sources {
		if s.Player != nil {
			a.Sources[s.Plan.Source] = firstTask{s.first, s.agent.RowTools}
		}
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

// FirstTasks returns one task of each source.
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
	if first, ok := a.Sources[p.Source]; ok {
		return first, nil
	}
	return taskList{}, nil
}

func (a Part) checkFirst(ctx context.Context, s *Source) error {
	s.first = a.Sources[s.Plan.Source].First
	return s.checkOnWorker(ctx, s.first)
}

// checkOnWorker lets the environment of a worker check the first task, as the coordinator's environment did. Only the
// coordinator checks the other rows.
func (s *Source) checkOnWorker(ctx context.Context, first rollout.Task) error {
	can := s.Env.Abilities()
	makesTasks := s.Plan.Config.Tasks.Path == nil && (can.Task != nil || can.List != nil)
	if can.CheckTask != nil && (!makesTasks || can.WritesPrompt) {
		return can.CheckTask(ctx, first)
	}
	return nil
}

// probe probes the policy's server, unless the coordinator runs the job without a server.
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

// Same refuses a worker whose code, model or teachers differ from the coordinator's.
func (a Part) Same(l *Live) error {
	code := l.python.Files()
	for _, name := range slices.Sorted(maps.Keys(a.Code)) {
		if sum, loaded := code[name]; loaded && sum != a.Code[name] {
			return fmt.Errorf("%s is not the file that the coordinator has loaded: install the same version here, or start the coordinator again", name)
		}
	}
	now := engine.HeaderOf(l.Model.Policy)
	now.Weights = a.Header.Weights // the weights can change during a run
	if changed := describeDifferences(a.Header.Differences(now)); changed != "" {
		return fmt.Errorf("the model is not that of the coordinator: %s", changed)
	}
	return l.teachers.same(a.teachers())
}

func (a Part) teachers() (all map[string]rundir.Teacher) {
	_ = json.Unmarshal(a.Teachers, &all) // the coordinator has written valid JSON, and other jobs have none
	return all
}

// Begin opens a worker's log of replies in dir and its log of printed output, and returns the configuration of the
// worker's engine with its adviser. before has the counts of the run so far.
func (a Part) Begin(ctx context.Context, l *Live, dir string, limit rundir.SizeLimit, before tally.Tally) (c Engine, _ error) {
	if err := l.Sources.keepSessions(ctx, dir); err != nil {
		return c, err
	}
	log, err := replies.Open(filepath.Join(dir, rundir.RepliesName), a.Header)
	if err != nil {
		return c, err
	}
	log.RotateBytes = limit.Replies()
	log.Exported = true
	log.OtherLimits = a.OtherLimits
	printed := secret.Log(ctx, rundir.Printed(filepath.Dir(dir), limit))
	l.python.LogTo(printed)
	l.closers.addForLast(printed.Close)
	l.closers.add(log.Close)
	c.Adviser = l.newAdviser(tally.TotalsFrom(before))
	c.Config = l.engine(log, c.Adviser)
	return c, nil
}
