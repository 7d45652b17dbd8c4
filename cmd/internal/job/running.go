package job

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"focus/dataset"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
	"focus/internal/fault/stalefile"
	"focus/internal/resume/replies"
	"focus/rollout"
)

// running is a run that has begun. The engine writes its groups to it, and it reports progress and warnings.
type running struct {
	Options
	live        *Live
	metadata    dataset.Metadata
	files       *rundir.Files
	log         *replies.Log
	adviser     *adviser.Adviser
	timeAccount timeAccount
	started     time.Time
	outageWait  *blame.OutageWait
	// memory is nil unless tasks depend on their earlier groups. rested counts the tasks that were left out of an epoch
	// for zero variance, by memory or by a [Driver].
	memory          *memoryFeed
	rested          atomic.Int64
	constantRewards adviser.ConstantRewards
	// unreproduced has the tasks that start at the root because their solved conversation could not be replayed.
	unreproduced map[rollout.TaskID]bool
	stored       storedValues
	// writeErr is an error in writing the run. Only the files in the manifest are valid then.
	writeErr error
}

func (r *running) Write(g engine.Group) error {
	if !r.Evaluates {
		adviser.WarnOfReplies(r.live.Plan.Warnings, r.live.Model.Can, g.Rows.Samples)
	}
	var outcome Outcome
	if r.memory != nil {
		outcome = r.live.Sources.OutcomeOf(g)
		text, err := json.Marshal(outcome)
		if err != nil {
			return err
		}
		g.Rows.Outcome = text
	}
	if err := r.storeValues(); err != nil {
		return err
	}
	report := adviser.ReportOf(g.Report)
	if err := r.files.Write(g.Rows, report.Count); err != nil {
		return err
	}
	r.log.Settle(g.Task.Key())
	// Only a run's first groups can show that a reward is constant. A resumed run may have just a few groups left, and
	// they are not the first.
	if r.files.Before.Finished == 0 {
		r.constantRewards.Add(g.Task, report)
	}
	if r.memory != nil {
		r.memory.wrote(g.Task.Key(), outcome)
	}
	return r.nameUnreproduced(g)
}

func (r *running) Flush() error { return r.files.Rows.Seal() }

// play runs the engine and the reporter, and closes the files.
func (r *running) play(ctx context.Context) (Summary, error) {
	l := r.live
	c := l.engine(r.log, r.adviser)
	c.Stop = r.Stop
	r.adviser.Sample = r.timeAccount.add
	r.timeAccount.earlier = r.adviser.Count.Tally().Seconds
	r.timeAccount.disk = l.WatchDisk()
	c.FlushAfter = r.sealEvery
	r.outageWait = c.OutageWait
	if r.Began != nil {
		r.Began(r.adviser.Count.Tally())
	}
	done := make(chan adviser.Stage, 1)
	reporter, ctx := errgroup.WithContext(ctx)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	reporter.Go(func() error { return r.reporter(ctx, stop, done) })
	tasks := &feed{sources: l.Sources, schedule: l.Schedule, order: l.Schedule.Order(), left: l.Schedule.Planned, log: r.log, skipped: r.files.Skipped, dir: r.Out}
	complete, err := l.Plan.Mode.play(ctx, r, tasks, c)
	if complete && err == nil {
		done <- adviser.Complete
	} else {
		done <- adviser.Stopped
	}
	r.writeErr = cmp.Or(reporter.Wait(), r.log.Close())
	// A run is not complete after a warning that the job makes an error, even if all its groups are written. Otherwise
	// the same command with --resume would report a success without checking again.
	// That warning also cancels the rollouts that would have ended well, so the job can seem to have given up.
	gaveUp := errors.As(err, new(*engine.GaveUpError))
	if fatal := l.Plan.Warnings.Err(); fatal != nil && (err == nil || gaveUp || errors.Is(err, context.Canceled) || errors.Is(err, fatal)) {
		err = &RefusedError{fatal}
	}
	state := dataset.StateComplete
	if err != nil || r.writeErr != nil || !complete {
		state = dataset.StateStoppedEarly
	}
	r.noteTrainersEnd()
	r.writeErr = cmp.Or(r.writeErr, r.files.Close(state))
	progress := r.progress()
	sum := Summary{
		Progress:  progress,
		Written:   rundir.Listed(r.Out),
		Stopped:   state != dataset.StateComplete || r.writeErr != nil,
		RunID:     string(l.Plan.RunID()),
		Dir:       r.Out,
		Distills:  l.Algorithm.Estimate.distill.Weight != 0,
		Parser:    l.Parser,
		HasEpochs: l.Plan.hasEpochs(),
	}
	sum.setWarnings(l.kept.written)
	return sum, cmp.Or(r.writeErr, err)
}

// noteTrainersEnd stores whether the trainer has closed its job. Only the viewer reads that, so an error stops nothing.
func (r *running) noteTrainersEnd() {
	if r.IsUnclosed == nil {
		return
	}
	note := rundir.ForgetUnclosed
	if r.IsUnclosed() {
		note = rundir.MarkUnclosed
	}
	_ = note(r.live.Claim, r.Out)
}

// reportEvery is how often progress is reported and written to metrics.jsonl.
const reportEvery = time.Second

// refreshEvery is the number of reports after which the stored warnings get newer counts.
const refreshEvery = 60

// sealEvery is how long a group waits at most until a reader sees it.
func (r *running) sealEvery() time.Duration {
	return rundir.SealEvery(time.Duration(r.elapsed() * float64(time.Second)))
}

// elapsed returns the time of the run in seconds.
func (r *running) elapsed() float64 { return r.files.Before.Elapsed + time.Since(r.started).Seconds() }

func (r *running) progress() rundir.Progress {
	skipped, _ := r.files.Skipped.Count()
	rested := int(r.rested.Load())
	p := rundir.Progress{
		Elapsed: r.elapsed(), Tasks: r.live.Schedule.Planned, Rollouts: r.live.Algorithm.Strategy.Rollouts * (r.live.Schedule.Planned - skipped - rested), Skipped: skipped, Rested: rested,
		Tally: r.adviser.Count.Tally(), InFlight: r.adviser.Count.InFlight.Load(), Dropped: r.adviser.Count.Dropped.Load(),
		Replies: r.log.Counts(),
	}
	r.live.AddServers(&p, r.outageWait)
	r.live.Plan.Workers.Progress(&p)
	p.Bound = r.timeAccount.bound(r.live.Parts(p.Servers), p.Seconds)
	if sampled := r.live.Model.Can.Sampled; sampled != nil && len(p.Workers) == 0 {
		p.Sampled = sampled()
	}
	return p
}

// AddServers adds to a progress report what only this process knows: its waits for an outage, the state of the policy's
// servers, the downloads of its sandboxes and the failures of the value model.
func (l *Live) AddServers(p *rundir.Progress, outageWait *blame.OutageWait) {
	if n, longest := outageWait.Waiting(); n > 0 {
		p.Waiting = n
		p.Waited = time.Since(longest.Since).Seconds()
	}
	p.Servers = l.Model.Can.ListServers()
	if l.Model.Can.Rewrites != nil {
		p.Rewrites = l.Model.Can.Rewrites()
	}
	p.Downloads = l.Sources.downloadCounts()
	if l.Algorithm.Values.Failures != nil {
		p.Add(&tally.Tally{ValueFailures: l.Algorithm.Values.Failures()})
	}
}

// reporter reports progress and appends it to metrics.jsonl, until done has the last stage, and once after that. A resumed run
// first replays turns that the file has counted already. The reporter appends nothing until the run has caught up, so
// that the counts in the file do not go back. The reporter also stores the warnings, and calls stop at a warning that
// the job makes an error.
func (r *running) reporter(ctx context.Context, stop func(), done <-chan adviser.Stage) error {
	tick := time.NewTicker(reportEvery)
	defer tick.Stop()
	for n, last := 0, false; ; n++ {
		at := adviser.Going
		if n%refreshEvery == refreshEvery-1 {
			at = adviser.Refreshing
		}
		select {
		case <-tick.C:
		case <-r.log.Failed():
			return r.log.Err()
		case at = <-done:
			last = true
		}
		if err := r.live.Claim.Check(); err != nil {
			return err
		}
		p := r.progress()
		if r.Report != nil {
			r.Report(p)
		}
		r.warn(p, at)
		if !last {
			r.warnOfDisk(p)
		}
		// The warnings and the metrics hold no rows. So a stale handle, which passes, only puts them off to the next round.
		if err := r.live.kept.write(r.live.Claim, r.Out, r.live.Warnings(ctx)); err != nil && !stalefile.Is(err) {
			return err
		}
		if err := r.storeValues(); err != nil {
			return err
		}
		if r.live.Plan.Warnings.Err() != nil {
			stop()
		}
		// Each worker makes a line of metrics.jsonl longer. So after ten minutes, a run with many workers writes fewer
		// lines.
		thinned := n > 600 && n%min(10, 1+len(p.Workers)/4) != 0
		if !last && (thinned || p.Turns < r.files.Before.Turns) {
			continue
		}
		if err := json.NewEncoder(r.files.Metrics).Encode(p); err != nil && !stalefile.Is(err) {
			return fmt.Errorf("write the metrics: %w", err)
		}
		if last {
			return nil
		}
	}
}
