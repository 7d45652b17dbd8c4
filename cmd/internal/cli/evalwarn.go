package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"focus/cmd/internal/cli/evaluate"
	"focus/cmd/internal/job"
	"focus/internal/fault/notice"
)

func (e *evaluation) warnf(code notice.Code, format string, args ...any) {
	e.plan.Warnings.WarnEach(code, fmt.Sprintf(format, args...))
}

// warnOfModel begins a warning with the checkpoint that it is about. The policy of the job needs no name.
func (e *evaluation) warnOfModel(code notice.Code, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if e.model != "" {
		text = e.model + ": " + text
	}
	// A complete evaluation has stored this warning with its first error, which this process has not seen.
	for _, w := range e.stored {
		if strings.HasPrefix(w.Text, text) {
			e.plan.Warnings.WarnEach(w.Code, w.Text)
			return
		}
	}
	e.plan.Warnings.WarnEach(code, text)
}

// describe says which tasks are played, and warns of those that are left out or may have been trained.
func (e *evaluation) describe(ctx context.Context, live *job.Live, o evalOptions) {
	var parts []string
	for i, s := range live.Sources {
		c := s.Plan.Config
		chosen := e.choices[i]
		n := s.Tasks.Len()
		key := "tasks"
		if s.Plan.Source != "" {
			key = fmt.Sprintf("mix.%d.tasks", i)
		}
		path := c.Tasks.Path.String()
		listed := s.Env.Abilities().List != nil
		tasks := counted(n, "task")
		switch {
		case chosen.heldOut:
			tasks = counted(n, "held-out task")
		case n != c.Tasks.Count: // there are no more
		case path != "":
			all, err := s.Plan.Available(ctx)
			if err != nil {
				e.warnf(notice.EvalTasks, "only the first %d rows of %s are evaluated, and the others cannot be counted: %v", n, path, err)
			}
			if all > n {
				e.warnf(notice.EvalTasks, "the last %d of the %d rows of %s are left out; --count %[2]d evaluates all", all-n, all, path)
				tasks = fmt.Sprintf("the first %d of %d tasks", n, all)
			}
		case listed:
			tasks = "the first " + tasks
		}
		parts = append(parts, tasks+" of "+cmp.Or(s.Plan.Source, path, c.Env.Kind))
		e.hasOwnTasks = e.hasOwnTasks || chosen.shared || !chosen.given && (path != "" || listed)
		if path != "" && !chosen.given && o.inTraining {
			e.warnf(notice.EvalTasks, "these are tasks of the job's own dataset. If you train on them, pass others: job.evaluate(tasks)")
		} else if path != "" && !chosen.given {
			e.warnf(notice.EvalTasks, "these are tasks of the job's own dataset, %s. If you train on them, evaluate on others: --set %s=OTHER_FILE", path, key)
		}
		if path == "" && !chosen.given && listed {
			e.warnf(notice.EvalTasks, "the environment has its own list of tasks, which can be the same for each seed. If you train on its first tasks, evaluate on others: --set %s.offset=1000", key)
		}
	}
	rollouts := fmt.Sprint("rollouts of each: ", o.rollouts)
	if o.keepSearch {
		rollouts = "search: " + live.Algorithm.Strategy.Name
	}
	if live.Algorithm.Strategy.Rewinds() {
		rollouts += " (only the last lines count its branches)"
	}
	// The tables leave out the branches of a rewind. A pilot or until_spread would add a pass to its two.
	s := live.Algorithm.Strategy
	plainRewind := s.Rewinds() && len(s.Passes) == 2
	if (s.Inner() || s.OutcomeAdaptive()) && !plainRewind {
		e.warnf(notice.EvalBiased, "the search chooses the rollouts, so the tables can be biased: compare the last lines. "+
			"If the search returns answers, compare those and their tokens, and otherwise the solved tasks")
	}
	e.played = fmt.Sprintf("%s, %s, seed: %d", strings.Join(parts, " and "), rollouts, e.plan.Config.Seed)
}

// warn says what makes the result less certain than it looks.
func (e *evaluation) warn(r evaluate.Result, sum job.Summary, live *job.Live) {
	scored, zeroed := 0, 0
	for _, t := range r.Tasks {
		scored += min(1, t.Scored)
	}
	for _, reward := range sum.Rewards {
		zeroed += reward.AsZero
	}
	unscored, why := notice.NoReward, causes(sum.Unscored)
	if sum.RewardBroke > 0 {
		unscored = notice.RewardBroke
		why = fmt.Sprintf("the reward broke for %d (%s). If it breaks on wrong replies, the result is too good%s", sum.RewardBroke, cmp.Or(causes(sum.Failures), causes(sum.Visible)), firstError(cmp.Or(sum.First.EnvBroken, sum.First.Broken)))
	}
	if sum.EnvBroke > 0 {
		unscored = notice.EnvBroke
	}
	if sum.EnvBroke > 0 && sum.RewardBroke > sum.EnvBroke {
		e.warnOfModel(notice.RewardBroke, "a reward broke too%s", firstError(sum.First.Broken))
	}
	if r.Problems*10 < scored*9 {
		e.warnf(notice.EvalTasks, "the %d tasks repeat problems: there are only %d different ones. More tasks of the same kind do not make the result more certain", scored, r.Problems)
	}
	if sum.Stopped {
		e.warnOfModel(notice.EvalBiased, "the evaluation was stopped after %d of %d tasks; --resume continues it only if it was started with --out", sum.Groups, live.Schedule.Planned)
	}
	if sum.Skipped > 0 {
		e.warnOfModel(notice.TaskSkipped, "%d of %d tasks were skipped and are not counted; with --out, skipped.jsonl lists them", sum.Skipped, live.Schedule.Planned)
	}
	if r.Failed > 0 {
		e.warnOfModel(notice.RolloutFailed, "%d rollouts failed and are not counted: %s%s", r.Failed, causes(sum.Failures), firstError(sum.First.Failure))
	}
	if r.Unscored > 0 {
		e.warnOfModel(unscored, "%d rollouts ended without a reward and are not counted: %s", r.Unscored, why)
	}
	if zeroed > 0 {
		e.warnOfModel(notice.ErrorScoredZero, "a reward broke %d times, which `on_error: zero` counts as 0%s", zeroed, firstError(sum.First.Zeroed))
	}
	if r.Cut > 0 {
		why := ": it reached agent.max_tokens, agent.max_repeated_tokens, the last segment or the end of the window"
		if invalid := sum.Limits.InvalidBeforeCut.Advice(r.Cut); invalid != "" {
			why = ". " + invalid
		}
		e.warnOfModel(notice.ReplyCut, "%d of %d rollouts have a truncated reply%s. They are scored as they are", r.Cut, sum.Finished, why)
	}
}
