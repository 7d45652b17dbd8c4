package adviser

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
	"focus/rollout"
)

const (
	// A loss matters if it hits more than this share of the rollouts.
	lossShare = 0.1
	// Before its end, a run warns of a loss only if it is so many standard deviations above that share.
	lossDeviations = 3
	// A run that is shorter than this gives each warning with counts once, at its end.
	shortRun = 10 * time.Second
)

// Stage says how far a run is when it warns.
type Stage int

// The stages.
const (
	// Going and Refreshing are those of a running job. The second also stores the newer counts of the warnings
	// that were given, which is too costly for each report.
	Going Stage = iota
	Refreshing
	Stopped
	Complete
)

// Loss is a warning that some of all rollouts, folds or sub-agents have ended badly. The zero value is no loss.
type Loss struct {
	notice.Warning
	// Lost of All have ended badly.
	Lost, All int
	// Rollouts counts the rollouts that it has hit, by which losses are ordered.
	Rollouts int
	// isExpected says that the job has asked for this loss. It then gets a warning only before a smaller loss that does.
	isExpected bool
	// StopsAtOnce says that one case stops a job which has made the warning an error.
	StopsAtOnce bool
}

// LossOfRollouts returns the loss of so many of all rollouts.
func LossOfRollouts(code notice.Code, subject string, lost, all int, text string) Loss {
	return Loss{Code: code, Subject: subject, Text: text, Lost: lost, All: all, Rollouts: lost}
}

// Matters reports whether a loss is worth a warning if its counts are final.
func (l Loss) Matters() bool { return float64(l.Lost) > lossShare*float64(l.All) }

// mattersAlready reports whether a loss is worth a warning before the end of the run. Rollouts that fail often end
// first, so it counts the unfinished ones as good. The margin keeps a few unlucky tasks from giving a warning.
func (l Loss) mattersAlready(unfinished int) bool {
	if unfinished > 0 && l.All < EnoughEnds {
		return false
	}
	all := float64(l.All + unfinished)
	return float64(l.Lost) > lossShare*all+lossDeviations*math.Sqrt(all*lossShare*(1-lossShare))
}

// stopsJob reports whether a loss stops a job that has made its warning an error. Such a job relies on a guard, so it
// does not wait for a margin.
func (l Loss) stopsJob(unfinished int) bool {
	if l.StopsAtOnce {
		return l.Lost > 0
	}
	return l.Matters() && (l.All >= EnoughEnds || unfinished == 0)
}

// Review is one look at the counts of a run. It decides which warnings with counts are due.
type Review struct {
	Warnings *notice.Channel
	Stage    Stage
	// Seconds is the age of the run. IsTraining says that a trainer takes its groups.
	Seconds    float64
	IsTraining bool
	// InFlight counts the rollouts that are playing, and DroppedGroups the groups that were not written. GroupSize is
	// the number of rollouts of a task, or 0 if it varies.
	InFlight, DroppedGroups, GroupSize int
}

// WarnOfLosses gives the warnings of the losses that matter, the largest first. It needs those that have lost nothing
// too, to withdraw an earlier warning. It sorts the slice.
func (r Review) WarnOfLosses(losses []Loss) {
	unfinished := r.InFlight
	if r.Stage == Stopped {
		unfinished += r.DroppedGroups * max(1, r.GroupSize)
	}
	slices.SortStableFunc(losses, func(a, b Loss) int { return cmp.Compare(b.Rollouts, a.Rollouts) })
	matters := func(l Loss) bool {
		if r.Warnings.StopsAt(l.Code) {
			return l.stopsJob(unfinished)
		}
		return l.mattersAlready(unfinished) || r.Stage == Complete && l.Matters()
	}
	isShown := func(l Loss) bool { return matters(l) && !l.isExpected && r.Warnings.Shows(l.Code) }
	for i, l := range losses {
		isDue := matters(l) && (!l.isExpected || slices.ContainsFunc(losses[i:], isShown))
		// Whoever has read an early warning gets its final counts, also if they are small.
		if l.Lost == 0 || !isDue && !r.Warnings.Has(l.Code, l.Subject) {
			l.Text = ""
		}
		r.Warn(l.Warning)
	}
}

// Warn gives warnings with counts, or brings their texts up to date. An empty text says that a warning does not hold.
func (r Review) Warn(warnings ...notice.Warning) {
	for _, w := range warnings {
		// A training is never short, and a warning that stops the job must not wait.
		canWait := r.Seconds < shortRun.Seconds() && !r.IsTraining && !r.Warnings.StopsAt(w.Code)
		switch {
		case r.Stage == Complete:
			r.Warnings.Finally(w)
		case r.Stage != Going, !canWait && !r.Warnings.Has(w.Code, w.Subject):
			r.Warnings.SoFar(w)
		}
	}
}

// UnscoredLoss counts the rollouts that have ended without a reward.
func UnscoredLoss(t *tally.Tally) Loss {
	s := &t.Scores
	missing := s.WithoutScore() - s.RewardBroke // rollouts whose reward broke have a warning of their own
	ended := t.WithScore() + missing
	var why []string
	for _, stop := range slices.Sorted(maps.Keys(s.Unscored)) {
		why = append(why, fmt.Sprintf("%s %d", stop, s.Unscored[stop]))
	}
	advice := "Let the environment give a reward for such an end"
	for _, name := range slices.Sorted(maps.Keys(s.Rewards)) {
		if n := s.Rewards[name].Skipped; n >= missing {
			advice = fmt.Sprintf("The reward %s has returned None %d times: return 0 for a wrong answer", name, n)
		}
	}
	if 2*(s.Unscored[rollout.StopFoldFailed]+s.Unscored[rollout.StopFoldStuck]) > missing {
		advice = "Most of them ended at a fold, so fix that first"
	}
	text := fmt.Sprintf("%d of %d rollouts ended without a reward (%s). A trainer cannot learn from them, and a model that is behind can learn to end that way. %s; see \"Rollouts without a reward\" in `focus help training`",
		missing, ended, strings.Join(why, ", "), advice)
	return LossOfRollouts(notice.NoReward, "", missing, ended, text)
}
