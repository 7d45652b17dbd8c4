package job

import (
	"focus/internal/batch/adviser"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
)

// warnOfCounts gives the warnings that quote the counts of the run.
func (r *running) warnOfCounts(p rundir.Progress, at adviser.Stage) {
	review := adviser.Review{
		Warnings: r.live.Plan.Warnings, Stage: at, Seconds: p.Elapsed, IsTraining: r.live.Plan.Driven(),
		InFlight: int(p.InFlight), DroppedGroups: int(p.Dropped), GroupSize: r.live.Algorithm.Strategy.Rollouts,
	}
	review.WarnOfLosses(r.losses(p))
	review.Warn(r.findings(p, at)...)
}

// losses returns each way in which the run can lose rollouts, also those that have lost none.
func (r *running) losses(p rundir.Progress) (all []adviser.Loss) {
	for s, t := range r.live.Sources.withCounts(&p.Tally) {
		all = append(all, s.limits().Losses(t, r.live.Plan.Warnings)...)
		// An evaluation reports its other losses itself.
		if !r.Evaluates {
			all = append(all, s.cutLoss(&t.Ends), s.foldLoss(&t.Ends))
		}
	}
	all = append(all, r.live.Sources.badFoldLoss(&p.Folding, &p.Ends))
	if !r.Evaluates {
		all = append(all, r.unscoredLoss(&p.Tally), pictureTokenLoss(&p.Ends))
	}
	return all
}

// findings returns the other warnings that rest on counts. Each has a rule of its own, because it names a fault of the
// job and not a share that is lost. Those that do not hold have no text.
func (r *running) findings(p rundir.Progress, at adviser.Stage) (all []notice.Warning) {
	add := func(code notice.Code, subject, text string) {
		all = append(all, notice.Warning{Code: code, Subject: subject, Text: text})
	}
	for s, t := range r.live.Sources.withCounts(&p.Tally) {
		add(notice.LimitReached, "nesting "+s.Plan.Source, s.nestingWarning(&t.Ends))
	}
	enough := adviser.EnoughEnds
	if at >= adviser.Stopped {
		enough = 1
	}
	if !r.Evaluates || at >= adviser.Stopped {
		all = append(all, r.live.advisor.unbranchedWarnings(p, enough)...)
	}
	if r.Evaluates {
		return all
	}
	all = append(all, r.live.advisor.shapeWarnings(p, enough)...)
	add(notice.CallsUnread, "", adviser.UnreadWarning(&p.Parsing, r.live.Parser))
	add(notice.PenaltyMagnified, "", r.live.advisor.magnifiedWarning(&p.Tally))
	if p.Finished >= adviser.EnoughEnds || p.InFlight == 0 {
		add(notice.RowsRepeat, "", p.RowTokens.Warning())
	}
	add(notice.MistakeUnknown, "no rewind", adviser.NoRewindWarning(p.Rewind, p.InFlight))
	add(notice.MistakeUnknown, "no punishment", adviser.UnpunishedWarning(p.Mistakes, p.InFlight))
	add(notice.AgentsUncertain, "unmatched", p.UnmatchedAgent())
	return all
}
