package batch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/host/release"
	"focus/internal/resume/replies"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// checkFolder refuses a folder in which the job must not write.
func (j Job) checkFolder(dir string) error {
	if dir == "" {
		return errors.New("Job.Run needs a folder, such as runs/first")
	}
	err := rundir.CheckOut(dir)
	if !errors.Is(err, dataset.ErrHoldsRun) {
		return err
	}
	old, errOld := rundir.Read(dir)
	isOfGo := errOld == nil && gjson.GetBytes(old.Config, "policy.kind").Str == wiring.GoKind
	switch {
	case !isOfGo || rundir.IsComplete(dir):
		return fmt.Errorf("%w. Choose another folder. With Job.Reuse = %q, the new run takes the replies of this one", err, dir)
	case j.Feed != nil:
		return fmt.Errorf("%w. A job with a Feed cannot resume. Choose another folder, and set Job.Reuse = %q", err, dir)
	case !j.Resume:
		return fmt.Errorf("%w. It is not complete: set Job.Resume to go on", err)
	}
	return nil
}

// writeFolder plays the run into a folder, and verifies its files.
func (r *run) writeFolder(ctx context.Context, dir string) (report dataset.Report, err error) {
	held, err := rundir.Lock(dir)
	if errors.Is(err, rundir.ErrNoLocks) {
		r.warnings.Warn(notice.NoLocks, err.Error())
	} else if err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, held.Close()) }()
	// A run may have begun or ended there while this job opened.
	if err := r.job.checkFolder(dir); err != nil {
		return report, err
	}
	claim, err := rundir.TakeOver(dir)
	if err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, claim.Close()) }()
	f := &folder{run: r, dir: dir, claim: claim, started: time.Now()}
	if err := f.begin(ctx); err != nil {
		return report, err
	}
	r.flushAfter = func() time.Duration { return rundir.SealEvery(time.Since(f.started)) }
	errPlay := r.play(ctx, dir, f.log, f)
	state := dataset.StateComplete
	errLogs := errors.Join(f.log.Close(), f.writeProgress(), f.writeWarnings(ctx))
	if errPlay != nil || errLogs != nil {
		state = dataset.StateStoppedEarly
	}
	if err := errors.Join(errLogs, f.files.Close(state)); err != nil {
		return report, errors.Join(errPlay, err)
	}
	report, err = f.files.Rows.Verify()
	if err == nil && !report.OK() {
		err = fmt.Errorf("the files in %s are not valid: %s", dir, report.Problems[0])
	}
	return report, errors.Join(errPlay, err)
}

// folder is the sink that writes the files of a run.
type folder struct {
	run     *run
	dir     string
	claim   *rundir.Claim
	log     *replies.Log
	files   *rundir.Files
	started time.Time
	// reported is the time of the last line of metrics.jsonl.
	reported time.Time
}

// begin opens the log of replies and the rows. If the folder has an unfinished run, only its replies stay.
func (f *folder) begin(ctx context.Context) (err error) {
	r := f.run
	isResumed := rundir.CheckOut(f.dir) != nil
	if isResumed {
		if err := cmp.Or(r.checkReplies(f.dir), r.checkSameTasks(f.dir)); err != nil {
			return fmt.Errorf("resume %s: %w", f.dir, err)
		}
	}
	if leases := r.agent.Env.Abilities().Leases; leases != nil {
		if err := leases(ctx, filepath.Join(f.dir, rundir.SessionsName)); err != nil {
			return err
		}
	}
	f.log, err = r.openLog(filepath.Join(f.dir, rundir.RepliesName), replies.OpenForOtherCode)
	if err != nil {
		return err
	}
	f.log.Create = func(path string) (io.WriteCloser, error) { return f.claim.Create(path) }
	f.log.Remove = f.claim.Remove
	pictures := picture.NewStore(f.dir)
	f.log.UsePictures(pictures)
	if isResumed {
		err = rundir.DeleteRows(f.claim, f.dir)
	}
	if err == nil {
		err = f.openRows(pictures)
	}
	if err != nil {
		return errors.Join(err, f.log.Close())
	}
	return nil
}

// checkSameTasks refuses to delete the rows of a run that this job would not play again.
func (r *run) checkSameTasks(dir string) error {
	old, err := rundir.Read(dir)
	if err != nil {
		return err
	}
	const advice = "Use the job that began it, or choose another folder and set Job.Reuse to this one"
	switch {
	case old.Seed != r.agent.Seed:
		return fmt.Errorf("the run has the seed %d, and this job has %d. %s", old.Seed, r.agent.Seed, advice)
	case old.TasksSHA256 != r.tasks.hash:
		return errors.New("the run has other tasks than this job. " + advice)
	}
	return nil
}

// openRows writes run.json, and starts the Arrow files.
func (f *folder) openRows(pictures *picture.Store) error {
	r, model := f.run, f.run.model.Description
	config, errConfig := r.parts.AddTo([]byte("{}"))
	strategy, errStrategy := wiring.StrategyParams(r.strategy)
	estimator, errEstimator := json.Marshal(wiring.EstimatorParams{ID: r.estimator.ID(), Options: &r.estimator.Options, Fold: r.foldRules})
	if err := cmp.Or(errConfig, errStrategy, errEstimator); err != nil {
		return fmt.Errorf("describe the run: %w", err)
	}
	config, _ = secret.Redact(config)
	tasks := r.tasks.hash
	file := rundir.File{
		FormatVersion: dataset.FormatVersion, RunID: rollout.RunID(rollout.DeriveID("run", string(config), tasks)),
		Name: filepath.Base(f.dir), Seed: r.agent.Seed, Config: config, Policy: model, Parser: r.parser,
		Tasks: f.planned(), Version: release.Version(), Rules: rundir.Rules,
		RootWeights: map[string]rundir.RootWeight{"": rundir.RootWeight(r.source.RootWeight)},
	}
	if r.job.Feed == nil {
		file.TasksSHA256 = tasks
	}
	err := file.Write(f.claim, f.dir)
	if err != nil {
		return err
	}
	metadata := dataset.Metadata{
		RunID: file.RunID, Config: config, Strategy: r.strategy.Name, StrategyParams: strategy, Estimator: r.estimator.ID(), EstimatorParams: estimator,
		TokenizerSHA256: model.TokenizerHash, TemplateSHA256: model.TemplateHash, Model: model.Model, Rules: rundir.Rules,
	}
	f.files, err = rundir.Open(dataset.Config{Dir: f.dir, Metadata: metadata, FS: f.claim, Pictures: pictures, Warnings: r.warnings}, 0)
	return err
}

// planned returns the number of tasks, or 0 if it is not known.
func (f *folder) planned() int {
	if f.run.job.Feed != nil {
		return 0
	}
	return len(f.run.tasks.list)
}

func (f *folder) Write(g engine.Group) error {
	defer g.Rows.Recycle()
	if err := f.files.Write(g.Rows, adviser.ReportOf(g.Report).Count); err != nil {
		return err
	}
	if time.Since(f.reported) < time.Second {
		return nil
	}
	return f.writeProgress()
}

func (f *folder) Flush() error { return f.files.Rows.Seal() }

// writeProgress appends a line to metrics.jsonl, which the viewer and the summary read.
func (f *folder) writeProgress() error {
	if err := f.claim.Check(); err != nil {
		return err
	}
	f.reported = time.Now()
	count := f.run.adviser.Count
	return json.NewEncoder(f.files.Metrics).Encode(rundir.Progress{
		Elapsed: time.Since(f.started).Seconds(), Tasks: f.planned(), Rollouts: f.planned() * f.run.strategy.Rollouts,
		Tally: count.Tally(), InFlight: count.InFlight.Load(), Dropped: count.Dropped.Load(), Replies: f.log.Counts(),
	})
}

func (f *folder) writeWarnings(ctx context.Context) error {
	all := f.run.warnings.All()
	if len(all) == 0 {
		return nil
	}
	return rundir.WriteWarnings(f.claim, f.dir, notice.Scrubbed(all, func(text string) string { return forUser(ctx, text) }))
}
