package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// Options are the settings of one run that are not part of the job file.
type Options struct {
	// Out is used instead of the output folder of the job file.
	Out string
	// Resume continues the run in the output folder, if it has one.
	Resume bool
	// ChecksComplete applies if Resume finds a complete run. The job is then refused if that run was made with other
	// code or another model. Otherwise a warning says that the rollouts are old.
	ChecksComplete bool
	// Replace deletes the run in the output folder, if it has one, and starts a new run.
	Replace bool
	// Reuse is the folder of a run whose replies are used again, or empty.
	Reuse string
	// Opened is called when the job is ready, before anything is written. An error refuses the job. It
	// may be nil.
	Opened func(*Live) error
	// Stop can be closed to stop the job: no new task starts.
	Stop <-chan struct{}
	// IsUnclosed reports whether Stop was closed although the trainer has not closed its job. It is nil without a trainer.
	IsUnclosed func() bool
	// Began is called before the first task, with the counts from before the run was resumed. It may be nil.
	Began func(before tally.Tally)
	// Report is called about once a second, and once at the end. It may be nil.
	Report func(rundir.Progress)
	// Evaluates leaves out the warnings about training and about counts, which an evaluation gives in its own words.
	Evaluates bool
	// MaxTasks limits the number of tasks, which the sources then give in turns. The warnings at the start still
	// describe the whole job. 0 means no limit.
	MaxTasks int
}

// Summary describes a run that has ended. For a resumed run, it includes the work of the earlier processes.
type Summary struct {
	rundir.Progress
	rundir.Written
	RunID string `json:"run_id"`
	Dir   string `json:"dir"`
	// KeepsHistory says that policy.history has kept the prompts free of the changes that the chat template makes to
	// earlier messages, which Rewrites counts.
	KeepsHistory bool `json:"-"`
	// HasEpochs says that a source plays its tasks more than once.
	HasEpochs bool `json:"-"`
	// Distills says that a teacher gives advantages, so that groups with zero variance teach too.
	Distills bool `json:"distills,omitempty"`
	// Parser is the name of the parser.
	Parser string `json:"parser,omitempty"`
	// Stopped says that the job was stopped or gave up.
	Stopped bool `json:"stopped"`
	// ResumeHelps says whether --resume can finish a run that has not ended well. The command line fills it in.
	ResumeHelps blame.Resume `json:"resume_helps,omitempty"`
	// Notices are the warnings of the run, also from before a resume. Warnings has the texts of the same warnings.
	Notices  []notice.Warning `json:"notices,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`
	Verified dataset.Report   `json:"verified"`
}

// Run opens the job, plays it and closes it. If the job cannot start, the error is [ErrStopped], a
// [*RefusedError] or an [*OutputError]. A complete run that is resumed is opened only for an evaluation, which
// needs its tasks.
func (p *Plan) Run(ctx context.Context, o Options) (sum Summary, err error) {
	dir := p.Out(o.Out)
	if p.Config.Output.MaxMiB > 0 && !p.Driven() {
		return sum, &RefusedError{errors.New("output.max_mib: only a job that serves a trainer can delete old training sequences; this run needs them to resume. Set it to 0")}
	}
	if o.Reuse != "" {
		if err := p.Reuse(o.Reuse, dir); err != nil {
			return sum, &RefusedError{err}
		}
	}
	var complete *Summary
	switch {
	case o.Resume:
		complete, err = p.Resume(dir)
	case o.Replace:
		err = rundir.CheckReplace(dir)
	default:
		err = rundir.CheckOut(dir)
	}
	if err != nil {
		return sum, &OutputError{err}
	}
	if complete != nil && (o.ChecksComplete || o.Evaluates) {
		if err := compareInputs(dir); err != nil {
			return sum, &OutputError{err}
		}
	}
	if complete != nil && o.ChecksComplete {
		if err := p.checkComplete(ctx, dir, o.Stop); err != nil {
			return sum, err
		}
	}
	if complete != nil && !o.Evaluates {
		return *complete, nil
	}
	l, err := p.openUnless(ctx, o.Stop)
	if err != nil {
		return sum, err
	}
	// Python environments may hold containers. So the Python workers get their whole time limit for closing, also after
	// a stop.
	defer func() {
		err = errors.Join(err, withStopDeadline(o.Stop, l.Close), l.python.Close())
		if errors.Is(err, rundir.ErrTakenOver) {
			return
		}
		lateErr := l.storeLastWarnings(ctx, &sum)
		err = cmp.Or(err, lateErr)
	}()
	if o.Opened != nil {
		if err := o.Opened(l); err != nil {
			return sum, &RefusedError{err}
		}
	}
	if complete == nil {
		return l.Run(ctx, o)
	}
	if err := l.checkSameRun(ctx, dir); err != nil {
		return sum, &OutputError{err}
	}
	return *complete, nil
}

// TreeOf returns the id that the tree of a task has in the run.
func (p *Plan) TreeOf(t rollout.Task) rollout.TreeID { return p.seed().Tree(t) }

// openUnless opens the job. If stop is closed meanwhile, for example while a server does not answer, it gives up with
// [ErrStopped].
func (p *Plan) openUnless(ctx context.Context, stop <-chan struct{}) (*Live, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-stop:
			cancel(ErrStopped)
		case <-ctx.Done():
		}
	}()
	l, err := p.Open(ctx)
	if err != nil && context.Cause(ctx) == ErrStopped {
		return nil, ErrStopped
	}
	if err != nil {
		return nil, &RefusedError{err}
	}
	return l, nil
}

// Run plays the job and writes its files. If ctx is cancelled, running rollouts stop and their
// groups are dropped. The files are complete and valid after every error, except an error in writing
// them. After every error, the run can be resumed.
func (l *Live) Run(ctx context.Context, o Options) (sum Summary, err error) {
	ctx = l.Plan.Hiding(ctx)
	// The policy is bound to ctx here, because the context of Open may have ended, and the first rows of a trainer
	// become prompts before the engine runs.
	defer l.Model.bind(ctx)()
	o.Out = l.Plan.Out(o.Out)
	l.store.pictures = picture.NewStore(o.Out)
	l.store.choosePredecessors(o.Out, l.Sources)
	if !o.Evaluates {
		l.warnOfJob()
	}
	if o.MaxTasks > 0 {
		l.Schedule.limit(o.MaxTasks)
	}
	if err := l.Plan.Warnings.Err(); err != nil {
		return sum, &RefusedError{err}
	}
	held, err := rundir.Lock(o.Out)
	if err != nil && !errors.Is(err, rundir.ErrNoLocks) {
		return sum, &OutputError{err}
	}
	if err != nil {
		l.Plan.Warnings.Warn(notice.NoLocks, err.Error())
	}
	defer func() { err = errors.Join(err, held.Close()) }()
	if err := l.takeOver(o); err != nil {
		return sum, &OutputError{err}
	}
	defer func() { err = errors.Join(err, l.Claim.Close()) }()
	defer l.Model.guardUpdates(l.Claim)()
	workers := l.Plan.Workers
	if err := workers.Open(ctx, l, o.Out); err != nil {
		return sum, &RefusedError{err}
	}
	// Locking the folder and opening the workers can give a warning that the job makes an error. This check comes
	// before --replace deletes anything.
	if err := l.Plan.Warnings.Err(); err != nil {
		return sum, &RefusedError{errors.Join(err, workers.Close(false))}
	}
	if o.Resume {
		if err := l.restoreValues(ctx, o.Out); err != nil {
			return sum, &OutputError{errors.Join(err, workers.Close(false))}
		}
	}
	r, err := l.begin(ctx, o)
	if err != nil {
		return sum, &OutputError{errors.Join(err, workers.Close(false))}
	}
	unfollow := l.Model.followWeights(ctx, l.Claim, o.Out)
	sum, err = r.play(ctx)
	err = cmp.Or(err, unfollow(), workers.Close(!sum.Stopped))
	if r.writeErr != nil {
		return sum, err
	}
	err = cmp.Or(err, rundir.AddInputs(l.Claim, o.Out, l.python.Inputs()))
	verify := r.files.Rows.Verify
	if l.Plan.Driven() {
		// The trainer and its supervisor wait for this process to end, and a whole training can take hours to read.
		verify = r.files.Rows.VerifyNewest
	}
	report, verifyErr := verifyRun(verify, o)
	sum.Verified = report
	return sum, errors.Join(err, verifyErr)
}

// takeOver makes this process the only writer of the run in the output folder.
func (l *Live) takeOver(o Options) (err error) {
	// A run may have begun there while this job opened. A job that is refused must not stop it.
	if !o.Resume && !o.Replace {
		if err := rundir.CheckOut(o.Out); err != nil {
			return err
		}
	}
	l.Claim, err = rundir.TakeOver(o.Out)
	l.store.claim = l.Claim
	return err
}

// verifyRun checks the files of the run. The report is zero if a stop has left no time for that.
func verifyRun(verify func() (dataset.Report, error), o Options) (dataset.Report, error) {
	type result struct {
		dataset.Report
		err error
	}
	v := withStopDeadline(o.Stop, func() result {
		report, err := verify()
		return result{report, err}
	})
	if v.err != nil || v.RunID == "" || v.OK() {
		return v.Report, v.err
	}
	err := fmt.Errorf("the files in %s are not valid: %s", o.Out, v.Problems[0])
	if o.Resume && v.Problems[0].Check == "file" {
		// A resume does not read old samples, so damage in them shows only here.
		err = fmt.Errorf("%w: %w", dataset.ErrDamaged, err)
	}
	return v.Report, err
}

// withStopDeadline returns the result of f. Once stop is closed, the process has little time left: the function then
// waits three more seconds at most, and returns the zero value if f has not ended.
func withStopDeadline[T any](stop <-chan struct{}, f func() T) (result T) {
	done := make(chan T, 1)
	go func() { done <- f() }()
	var deadline <-chan time.Time
	for {
		select {
		case result = <-done:
			return result
		case <-stop:
			stop = nil
			deadline = time.After(3 * time.Second)
		case <-deadline:
			return result
		}
	}
}
