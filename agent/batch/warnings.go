package batch

import (
	"context"
	"time"

	contexts "focus/context"
	"focus/internal/batch/adviser"
	"focus/internal/batch/tally"
	"focus/internal/batch/wiring"
	"focus/internal/batch/wording"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// warnOfJob gives the warnings that follow from the parts alone.
func (r *run) warnOfJob() {
	r.algorithm = adviser.Algorithm{
		Strategy: r.strategy, ForksOnlyAtRoot: wiring.ForksOnlyAtRoot(r.strategy, r.agent.Context, r.hasOneReply()), Sampling: r.agent.Sampling,
		Estimator: r.estimator.ID(), Estimate: r.estimator.Estimate, Can: r.estimator.Abilities(), HasFoldRules: r.foldRules != nil,
		Weighting: r.estimator.Options.Weighting,
	}
	adviser.WarnOfSampling(r.warnings, r.agent.Sampling, r.job.Agent.Arrays)
	r.warnings.Warn(notice.GradientBiased, r.algorithm.BiasWarning(nil))
	r.warnings.Warn(notice.NoAdvantage, r.algorithm.NoAdvantageWarning())
}

// warnOfCounts gives the warnings that follow from the counts of a run that began at started.
func (r *run) warnOfCounts(count *tally.Tally, at adviser.Stage, started time.Time) {
	r.warnings.Warn(notice.GradientBiased, r.algorithm.BiasWarning(count.Risks))
	inFlight := r.adviser.Count.InFlight.Load()
	review := adviser.Review{
		Warnings: r.warnings, Stage: at, Seconds: time.Since(started).Seconds(),
		InFlight: int(inFlight), DroppedGroups: int(r.adviser.Count.Dropped.Load()), GroupSize: r.strategy.Rollouts,
	}
	review.WarnOfLosses(append(r.limits.Losses(count, r.warnings), adviser.UnscoredLoss(count)))
	review.Warn(
		notice.Warning{Code: notice.CallsUnread, Text: adviser.UnreadWarning(&count.Parsing, r.parser)},
		notice.Warning{Code: notice.MistakeUnknown, Subject: "no rewind", Text: adviser.NoRewindWarning(count.Rewind, inFlight)},
		notice.Warning{Code: notice.MistakeUnknown, Subject: "no punishment", Text: adviser.UnpunishedWarning(count.Mistakes, inFlight)},
	)
}

// describeLimits returns what the adviser needs to know of the limits of the agent.
func (r *run) describeLimits() adviser.Limits {
	a := r.job.Agent
	return adviser.Limits{
		MaxSteps: a.MaxSteps, MaxRolloutTokens: a.MaxRolloutTokens, MaxResponseTokens: a.MaxResponseTokens,
		NeededSteps: r.agent.Env.Abilities().MaxSteps, PlayerSteps: func() int { return r.source.Player.Abilities().MaxSteps },
		HasTurns: r.source.MultiTurn, HasManager: contexts.Manages(a.Context),
	}
}

// forUser returns a message of the engine as it leaves this package: without secrets, and with the fields of Go in place
// of the keys of a job file.
func forUser(ctx context.Context, text string) string {
	return wording.Go.Say(secret.Of(ctx).Scrub(text))
}

// errForUser is [forUser] for an error. Nil stays nil.
func errForUser(ctx context.Context, err error) error {
	return wiring.Reworded(err, func(text string) string { return forUser(ctx, text) })
}
