package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
)

// openLog opens the log of replies in a folder, with those of the reused run. It refuses the replies of another model.
func (r *run) openLog(folder string, open func(string, replies.Header, ...string) (*replies.Log, error)) (*replies.Log, error) {
	var others []string
	if dir := r.job.Reuse; dir != "" {
		if err := r.checkReplies(dir); err != nil {
			return nil, fmt.Errorf("reuse %s: %w", dir, err)
		}
		if _, err := wiring.HeaderToReuse(dir); err != nil {
			return nil, err
		}
		others = append(others, filepath.Join(dir, rundir.RepliesName))
	}
	log, err := open(folder, engine.HeaderOf(r.agent.Policy), others...)
	if err != nil {
		return nil, err
	}
	if changed := log.Differences(); len(changed) > 0 {
		d := changed[0]
		return nil, errors.Join(otherModel(fmt.Sprintf("%s %q instead of %q", d.Part, d.New, d.Old)), log.Close())
	}
	for _, lost := range log.Lost() {
		r.warnings.WarnEach(notice.RepliesLost, lost.String())
	}
	return log, nil
}

// checkReplies refuses a folder that has no run, or whose replies come from other weights.
func (r *run) checkReplies(dir string) error {
	old, err := rundir.Read(dir)
	switch {
	case err != nil:
		return fmt.Errorf("it is not the folder of a run: %w", err)
	case old.Driven:
		return errors.New("the run of a trainer keeps no replies, because its weights change")
	}
	if changed := old.Policy.Weights.Changed(r.model.Description.Weights); changed != "" {
		return otherModel(changed)
	}
	return nil
}

func otherModel(changed string) error {
	return fmt.Errorf("the model is not the one that has written the earlier replies: %s. Use the same one, or start a new run", changed)
}

// play runs the engine, with dir for what it must remember. The error is nil only if the sink has stored every group.
func (r *run) play(ctx context.Context, dir string, log *replies.Log, sink engine.Sink) error {
	sink, err := wiring.WatchNones(sink, dir)
	if err != nil {
		return err
	}
	guarded := &guardedSink{Sink: sink, run: r, log: log, started: time.Now()}
	err = engine.Run(ctx, r.config(log), r.tasks, guarded)
	count := r.adviser.Count.Tally()
	end := adviser.Stopped
	if err == nil && r.tasks.isComplete() {
		end = adviser.Complete
	}
	r.warnOfCounts(&count, end, guarded.started)
	guarded.constant.WarnAtEnd(r.warnings, &count)
	if broken, ok := errors.AsType[*BrokenError](err); ok && broken.Section != "" {
		return broken // without the words about writing a group
	}
	// A warning that stops the job also cancels its rollouts, so it is the cause of any other error.
	if fatal := r.gather(); fatal != nil {
		return fatal
	}
	if err == nil && end != adviser.Complete {
		return fmt.Errorf("the run is not complete: %w", cmp.Or(context.Cause(ctx), errors.New("some groups were not written")))
	}
	return err
}

// gather takes the warnings of the policy and the environment. It returns the first warning that stops the job.
func (r *run) gather() error {
	adviser.GatherFromPolicy(r.warnings, r.model)
	adviser.GatherFromEnv(r.warnings, r.agent.Env.Abilities())
	if err := r.warnings.Err(); err != nil {
		return fmt.Errorf("%w\nIn Go, Job.IgnoreWarnings takes the codes of the warnings to ignore", err)
	}
	return nil
}

// guardedSink gives the warnings about each group. It takes no group after a warning that stops the job, because that
// group may be the wrong one.
type guardedSink struct {
	engine.Sink
	run      *run
	log      *replies.Log
	started  time.Time
	constant adviser.ConstantRewards
}

func (s *guardedSink) Write(g engine.Group) error {
	warnings, report := s.run.warnings, adviser.ReportOf(g.Report)
	adviser.WarnOfGroup(warnings, g.Task.ID, g.Rows.Samples, report)
	adviser.WarnOfReplies(warnings, s.run.model, g.Rows.Samples)
	adviser.WarnOfFailures(warnings, &report.Count.First)
	adviser.WarnOfMistakes(warnings, &report.Count.First)
	if report.Count.UnusedEnvReward.NotZero > 0 {
		warnings.Warn(notice.EnvRewardUnused, "the reward of the environment would not count, because Rewards replace it. To add both, put reward.Env() into Rewards")
	}
	s.constant.Add(g.Task, report)
	count := s.run.adviser.Count.Tally()
	s.run.warnOfCounts(&count, adviser.Going, s.started)
	s.constant.Warn(warnings, &count)
	if err := cmp.Or(s.run.gather(), s.log.Err()); err != nil {
		return err
	}
	return s.Sink.Write(g)
}
