package terminal

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"math"
	"time"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/resume/outside"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/internal/task/filediff"
	"focus/rollout"
)

// maxSaved is how many bytes the snapshots of a rollout may store. After that it has no further branch points.
const maxSaved = 2 << 30

// answer is the result of starting a sandbox, of a command or of the tests, as the run's log stores it.
type answer struct {
	ID string `json:"id"`
	// Text is the observation, or the output of the tests. Cause names a failure that the model has caused.
	Text    string         `json:"text,omitempty"`
	Cause   string         `json:"cause,omitempty"`
	Files   *rollout.Files `json:"files,omitempty"`
	Outcome *float64       `json:"outcome,omitempty"`
	// Picture is what the tool view shows.
	Picture *rollout.Picture `json:"picture,omitempty"`
	// Diffs show how a command has changed the files that Files lists.
	Diffs []rollout.FileDiff `json:"diffs,omitempty"`
	// MistakeTurn is the turn that the tests blame.
	MistakeTurn *int `json:"mistake_turn,omitempty"`
	// Metrics are the numbers of a reward.json that has several.
	Metrics map[string]float64 `json:"metrics,omitempty"`
	// Hack is the reward hack that a protection has caught in the tests, if any.
	Hack *rollout.Hack `json:"hack,omitempty"`
	// Ended says that the model has ended the sandbox.
	Ended bool `json:"ended,omitempty"`
	// Snapshot names the snapshot of the files after the command. It is empty if a process was still running, and for
	// the start of a sandbox.
	Snapshot string `json:"snapshot,omitempty"`
	Forkable bool   `json:"forkable,omitempty"`
	// Time is how long the command took, and Saved is the number of bytes that its snapshot has added.
	Time  time.Duration `json:"time_ns,omitempty"`
	Saved int64         `json:"saved,omitempty"`
}

// point is the state of a rollout's sandbox after one answer, with a link to the point before. It never changes.
type point struct {
	answer
	// parent is nil at the start of the task.
	parent *point
	// key is the key of the answer in the log, and branch is the branch whose log has it. fromLog says that the answer
	// was read from the log.
	key     replies.Key
	branch  string
	fromLog bool
	// allTime, allSaved and allPatches are the total time of the commands, the bytes of the snapshots and the bytes of
	// the diffs since the start of the rollout.
	allTime    time.Duration
	allSaved   int64
	allPatches int
}

// workspace is the files of a rollout or of a checkpoint. Forks of it may be made at the same time.
type workspace struct {
	env  *Env
	task rollout.Task
	// group and at are nil until the workspace is opened.
	group *group
	at    *point
	// log is the log of the rollout's branch, or nil.
	log *replies.Answers
	// held is the latest point of this rollout whose snapshot still exists, or nil. The workspace keeps that snapshot
	// from being deleted.
	held *point
	// box is the sandbox. It is nil as long as all answers come from the log.
	box *sandbox.Box
	// usesTools says that the model has made a tool call, so its fenced blocks are no commands.
	usesTools bool
}

var _ outside.Workspace = (*workspace)(nil)

// Open implements [outside.Workspace]. After a reset it starts a sandbox, unless the log has this start.
func (w *workspace) Open(ctx context.Context, log *replies.Answers) error {
	if w.at != nil {
		// Files that were made without a log are gone after a kill, so no logged answer may build on them.
		if w.group.inRun {
			w.log = log
		}
		return nil
	}
	g, err := w.env.groupOf(w.task, log)
	if err != nil {
		return err
	}
	start := &point{}
	key := log.QuestionKey("", "start")
	if !log.Get(key, &start.answer) {
		start.Forkable, err = w.startBox(ctx, g)
		if err != nil {
			return err
		}
		start.ID = rand.Text()
		log.Put(key, start.answer)
	}
	w.group = g
	w.at = start
	w.log = log
	return nil
}

// ask returns the answer to a command or to the tests from the log, or else calls run in the sandbox and logs its
// answer.
func (w *workspace) ask(ctx context.Context, run func() (answer, error), question ...string) (answer, error) {
	p := &point{parent: w.at, key: w.log.QuestionKey(w.at.ID, question...), branch: w.log.Branch()}
	// A logged answer does not change the files of a sandbox that runs. After a logged `touch a`, a real
	// `ls` would not find the file. So the log answers only until the first command has really run.
	p.fromLog = w.box == nil && w.log.Get(p.key, &p.answer)
	if p.fromLog && p.Picture != nil {
		p.fromLog = w.log.Attach(p.Picture)
	}
	if !p.fromLog {
		if err := w.wake(ctx); err != nil {
			return answer{}, err
		}
		err := w.env.work(ctx, func() (err error) {
			p.answer, err = w.withDownloads(ctx, run)
			return err
		})
		err = cmp.Or(err, w.log.Check())
		if err != nil {
			return answer{}, err
		}
		// A new id makes all answers that were logged after an earlier run of this command unreachable.
		p.ID = rand.Text()
		w.log.Put(p.key, p.answer)
	}
	p.allTime = w.at.allTime + p.Time
	p.allSaved = w.at.allSaved + p.Saved
	p.allPatches = w.at.allPatches + p.patchBytes()
	w.at = p
	// The earlier snapshot is released only if there is a later one. While a server runs in the sandbox there is none,
	// and a resumed run goes back to the earlier one.
	if w.group.hold(p.Snapshot) {
		w.Discard()
		w.held = p
	}
	return p.answer, nil
}

// withDownloads runs a command in the sandbox, with the downloads that the model may have. After an outage the answer
// is dropped, so the model never sees it, and another try runs the command again.
func (w *workspace) withDownloads(ctx context.Context, run func() (answer, error)) (answer, error) {
	r := w.env.runner
	if err := r.LinkModel(ctx, w.group.task, w.box); err != nil {
		return answer{}, err
	}
	a, err := run()
	if err != nil || a.Outcome != nil { // the tests have judged the downloads themselves
		return a, err
	}
	err = r.ModelOutage(ctx, w.group.task, w.box)
	if err == nil && a.Cause == env.CauseToolTimeout {
		err = r.ModelStalled(ctx, w.group.task, w.box)
	}
	if err != nil && a.Snapshot != "" {
		w.env.remove(w.env.snapshots.Path(a.Snapshot))
	}
	return a, err
}

// save takes a snapshot after a command, and adds it and the changed files to the command's answer.
func (w *workspace) save(ctx context.Context, a answer, err error) (answer, error) {
	e := w.env
	a, err = asAnswer(a, err)
	if err != nil || a.Ended || !e.host().Forks() {
		return a, err
	}
	s, err := w.box.SnapshotWithDiffs(ctx, filediff.MaxRollout-w.at.allPatches)
	if errors.Is(err, sandbox.ErrEnded) { // the command has left more files than the sandbox may have
		return asAnswer(a, err)
	}
	a.Files = filesOf(s.Changes)
	a.Diffs = diffsOf(s.Changes)
	for i, d := range a.Diffs {
		// A command can write a secret of the job to a file, without the model ever seeing it.
		a.Diffs[i].Patch = secret.Of(ctx).HideInPatch(d.Patch)
	}
	// A snapshot has no name if a process lives. A branch would lack that process, so this is no branch point.
	if err != nil || s.Name == "" {
		return a, err
	}
	before := w.group.firstSnapshot()
	if w.held != nil {
		before = e.snapshots.Path(w.held.Snapshot)
	}
	a.Snapshot = s.Name
	a.Saved = e.host().Added(s.Name, before)
	a.Forkable = w.at.allSaved+a.Saved <= e.maxSaved
	return a, e.snapshots.Put(s.Name)
}

// wake opens a sandbox with the workspace's current files, if it has none yet.
func (w *workspace) wake(ctx context.Context) (err error) {
	if w.box != nil {
		return nil
	}
	if w.at.parent == nil {
		_, err = w.startBox(ctx, w.group)
		return err
	}
	// The snapshot of an earlier turn is not good enough, because the model has seen what the later commands did.
	if w.held != w.at {
		return w.lost(w.held)
	}
	e := w.env
	spec, err := e.runner.Spec(ctx, w.group.task)
	if err != nil {
		return err
	}
	spec.From = e.snapshots.Path(w.at.Snapshot)
	err = e.work(ctx, func() (err error) {
		w.box, err = e.host().Open(ctx, spec)
		return err
	})
	if errors.Is(err, sandbox.ErrLost) {
		return w.lost(nil) // after a reboot or with another image, the earlier snapshots are lost too
	}
	return err
}

// lost handles a lost snapshot. It drops the logged answers after the point good, or all of them if good is nil. Its
// error makes the engine run these commands again.
func (w *workspace) lost(good *point) error {
	if !w.at.fromLog {
		return errors.New("a snapshot of this job is gone, or its image has changed: nothing else may write to sandbox.dir")
	}
	w.env.runner.Warnings.Warn(notice.EnvReplay, "some logged commands run again, because a process lived after them or their snapshots are lost. Where the output differs, the model is asked again")
	err := blame.Mark(blame.Neighbour, errors.New("the files of the logged turns are lost"))
	for p := w.at; p != good && p.parent != nil; p = p.parent {
		w.log.Drop(p.key)
		// A retry of this branch would start from the same checkpoint, whose files are lost. Only playing the
		// whole task again makes them anew.
		if p.branch != w.log.Branch() {
			err = blame.Mark(blame.Refused, replies.ErrStale)
		}
	}
	return err
}

// timeLeft is how long the commands of the rollout may still take.
func (w *workspace) timeLeft() time.Duration {
	return cmp.Or(w.env.limits().EpisodeTime, w.group.task.AgentTime, math.MaxInt64) - w.at.allTime
}

// Forkable implements [outside.Workspace].
func (w *workspace) Forkable() bool { return w.at == nil || w.at.Forkable }

// Fork returns a workspace at the same point. It gets its sandbox at its first command.
func (w *workspace) Fork() (rollout.Workspace, error) {
	if !w.Forkable() {
		return nil, errors.New("this turn is no branch point, as when a process lives in its sandbox")
	}
	fork := &workspace{env: w.env, task: w.task, group: w.group, at: w.at, log: w.log, usesTools: w.usesTools}
	if w.held != nil && w.group.hold(w.held.Snapshot) {
		fork.held = w.held
	}
	return fork, nil
}

// Rest implements [outside.Workspace].
func (w *workspace) Rest() {
	if w.box != nil {
		w.box.Close()
		w.box = nil
		w.env.releaseRented()
	}
}

// Discard implements [outside.Workspace].
func (w *workspace) Discard() {
	if w.held != nil {
		w.group.discard(w.held.Snapshot)
		w.held = nil
	}
}

// Close ends the sandbox. In a run the snapshot stays, because a retry goes on from it.
func (w *workspace) Close() error {
	w.Rest()
	if w.held != nil {
		w.group.leave(w.held.Snapshot)
		w.held = nil
	}
	return nil
}
