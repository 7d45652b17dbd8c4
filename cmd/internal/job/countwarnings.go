package job

import (
	"cmp"
	"math"
	"slices"
	"time"

	"focus/internal/batch/adviser"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
)

const (
	// A loss matters if it hits more than this share of the rollouts.
	lossShare = 0.1
	// Before its end, a run warns of a loss only if it is so many standard deviations above that share.
	lossDeviations = 3
	// A run that is shorter than this gives each warning with counts once, at its end.
	shortRun   = 10 * time.Second
	enoughEnds = adviser.EnoughEnds
)

// stage says how far a run is when it warns.
type stage int

const (
	// stageGoing and stageRefresh are those of a running job. The second also stores the newer counts of the warnings
	// that were given, which is too costly for each report.
	stageGoing stage = iota
	stageRefresh
	stageStopped
	stageComplete
)

// loss is a warning that some of all rollouts, folds or sub-agents have ended badly. The zero value is no loss.
type loss struct {
	notice.Warning
	lost, all int
	// rollouts counts the rollouts that it has hit, by which losses are ordered.
	rollouts int
	// isExpected says that the job has asked for this loss. It then gets a warning only before a smaller loss that does.
	isExpected bool
	// stopsAtOnce says that one case stops a job which has made the warning an error.
	stopsAtOnce bool
}

func lossOfRollouts(code notice.Code, subject string, lost, all int, text string) loss {
	return loss{Code: code, Subject: subject, Text: text, lost: lost, all: all, rollouts: lost}
}

// matters reports whether a loss is worth a warning if its counts are final.
func (l loss) matters() bool { return float64(l.lost) > lossShare*float64(l.all) }

// mattersAlready reports whether a loss is worth a warning before the end of the run. Rollouts that fail often end
// first, so it counts the unfinished ones as good. The margin keeps a few unlucky tasks from giving a warning.
func (l loss) mattersAlready(unfinished int) bool {
	if unfinished > 0 && l.all < enoughEnds {
		return false
	}
	all := float64(l.all + unfinished)
	return float64(l.lost) > lossShare*all+lossDeviations*math.Sqrt(all*lossShare*(1-lossShare))
}

// stopsJob reports whether a loss stops a job that has made its warning an error. Such a job relies on a guard, so it
// does not wait for a margin.
func (l loss) stopsJob(unfinished int) bool {
	if l.stopsAtOnce {
		return l.lost > 0
	}
	return l.matters() && (l.all >= enoughEnds || unfinished == 0)
}

// warnOfCounts gives the warnings that quote the counts of the run, the largest loss first.
func (r *running) warnOfCounts(p rundir.Progress, at stage) {
	unfinished := int(p.InFlight)
	if at == stageStopped {
		unfinished += int(p.Dropped) * max(1, r.live.Algorithm.Strategy.Rollouts)
	}
	losses := r.losses(p)
	slices.SortStableFunc(losses, func(a, b loss) int { return cmp.Compare(b.rollouts, a.rollouts) })
	channel := r.live.Plan.Warnings
	matters := func(l loss) bool {
		if channel.StopsAt(l.Code) {
			return l.stopsJob(unfinished)
		}
		return l.mattersAlready(unfinished) || at == stageComplete && l.matters()
	}
	isShown := func(l loss) bool { return matters(l) && !l.isExpected && channel.Shows(l.Code) }
	for i, l := range losses {
		isDue := matters(l) && (!l.isExpected || slices.ContainsFunc(losses[i:], isShown))
		// Whoever has read an early warning gets its final counts, also if they are small.
		if l.lost == 0 || !isDue && !channel.Has(l.Code, l.Subject) {
			l.Text = ""
		}
		r.revise(l.Warning, p, at)
	}
	for _, w := range r.findings(p, at) {
		r.revise(w, p, at)
	}
}

// revise gives a warning with counts, or brings its text up to date. An empty text says that the warning does not hold.
func (r *running) revise(w notice.Warning, p rundir.Progress, at stage) {
	plan := r.live.Plan
	// A training is never short, and a warning that stops the job must not wait.
	canWait := p.Elapsed < shortRun.Seconds() && !plan.Driven() && !plan.Warnings.StopsAt(w.Code)
	switch {
	case at == stageComplete:
		plan.Warnings.Finally(w)
	case at != stageGoing, !canWait && !plan.Warnings.Has(w.Code, w.Subject):
		plan.Warnings.SoFar(w)
	}
}

// losses returns each way in which the run can lose rollouts, also those that have lost none.
func (r *running) losses(p rundir.Progress) (all []loss) {
	for s, t := range r.live.Sources.withCounts(&p.Tally) {
		all = append(all, s.limitLoss(&t.Ends, t.Scored+t.WithoutScore()), s.subAgentLoss(&t.Ends))
		// An evaluation reports its other losses itself.
		if !r.Evaluates {
			all = append(all, s.cutLoss(&t.Ends), s.foldLoss(&t.Ends))
		}
	}
	all = append(all, r.live.Sources.badFoldLoss(&p.Folding, &p.Ends))
	if !r.Evaluates {
		all = append(all, r.unscoredLoss(&p.Scores, p.WithScore()), pictureTokenLoss(&p.Ends))
	}
	return all
}

// findings returns the other warnings that rest on counts. Each has a rule of its own, because it names a fault of the
// job and not a share that is lost. Those that do not hold have no text.
func (r *running) findings(p rundir.Progress, at stage) (all []notice.Warning) {
	add := func(code notice.Code, subject, text string) {
		all = append(all, notice.Warning{Code: code, Subject: subject, Text: text})
	}
	for s, t := range r.live.Sources.withCounts(&p.Tally) {
		add(notice.LimitReached, "nesting "+s.Plan.Source, s.nestingWarning(&t.Ends))
	}
	enough := enoughEnds
	if at >= stageStopped {
		enough = 1
	}
	if !r.Evaluates || at >= stageStopped {
		all = append(all, r.live.advisor.unbranchedWarnings(p, enough)...)
	}
	if r.Evaluates {
		return all
	}
	all = append(all, r.live.advisor.shapeWarnings(p, enough)...)
	add(notice.CallsUnread, "", adviser.UnreadWarning(&p.Parsing, r.live.Parser))
	add(notice.PenaltyMagnified, "", r.live.advisor.magnifiedWarning(&p.Tally))
	if p.Finished >= enoughEnds || p.InFlight == 0 {
		add(notice.RowsRepeat, "", p.RowTokens.Warning())
	}
	add(notice.MistakeUnknown, "no rewind", adviser.NoRewindWarning(p.Rewind, p.InFlight))
	add(notice.MistakeUnknown, "no punishment", adviser.UnpunishedWarning(p.Mistakes, p.InFlight))
	add(notice.AgentsUncertain, "unmatched", p.UnmatchedAgent())
	return all
}
