package job

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"focus/cmd/internal/job/method"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/fault/notice"
)

// The run calls its trees wasteful if the share of effective rollouts is below leastEffective, or if the share of
// tokens that are never compared with another rollout is above mostUncompared.
const (
	leastEffective = 1.0 / 3
	mostUncompared = 1.0 / 4
)

// shapeWarnings returns the warnings that the trees of a source waste sampling, have another size than planned, or give
// credit.gamma nothing to discount. Those that do not hold have no text. The parameter enough is the number of trees
// that must have ended in a source before that source is judged.
func (a *advisor) shapeWarnings(p rundir.Progress, enough int) (all []notice.Warning) {
	sources := p.BySource()
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		s := sources[name].Shapes
		// Small trees end first. So while many rollouts are still running, the finished trees are no fair sample.
		if s.Trees < enough || int64(s.Rollouts) < 2*p.InFlight {
			continue
		}
		trees := "the trees"
		if name != "" {
			trees += " of " + name
		}
		all = append(all,
			notice.Warning{Code: notice.TreeWasteful, Subject: name, Text: a.wasteWarning(trees, s)},
			notice.Warning{Code: notice.TreeSize, Subject: name, Text: a.sizeWarning(trees, s)},
			notice.Warning{Code: notice.KeyUnused, Subject: "gamma", Text: a.unusedGamma(p.Shapes)})
	}
	return all
}

// wasteWarning returns a warning if much of the sampling in a source's trees teaches little or nothing. Otherwise the
// result is empty.
func (a *advisor) wasteWarning(trees string, s tally.Shapes) string {
	var causes []string
	if s.Effective < leastEffective*float64(s.Rollouts) {
		causes = append(causes, "Each fork divides a weight, so the branches after many forks hardly count")
	}
	// A teacher, or a baseline from earlier groups, also trains a turn that is compared with no other turn in its tree.
	needsRivals := a.algorithm.Estimate.distill.Weight == 0 && !a.algorithm.CreditKeepsState()
	if needsRivals && s.UncomparedShare() > mostUncompared {
		causes = append(causes, "The only trunk of a tree learns nothing, and neither does a path that is unfinished or pruned")
	}
	if causes == nil {
		return ""
	}
	return fmt.Sprintf("%s waste much of their sampling: %s. %s. Begin with several rollouts, fork each of them once, and finish them "+
		"all, as %s does; see `focus help trees`", trees, s.Describe(), strings.Join(causes, ". "), a.plan.worded("`search: pairs`"))
}

// oversizedFactor is the ratio of planned to trained rollouts from which the run warns that a built-in search plans
// more forks than its rollouts have room for. Rollouts that end early give the search `pairs` a ratio of at most 2.
const oversizedFactor = 3

// sizeWarning returns a warning if no tree has trained exactly as many rollouts as the weight of its root assumes, which
// scales the gradient. A search function that declares its size gets no warning. Another search that declares its size
// gets one only if it plans at least oversizedFactor times as many rollouts as it trains.
func (a *advisor) sizeWarning(trees string, s tally.Shapes) string {
	if s.AsPlanned > 0 {
		return ""
	}
	size := float64(s.RootRollouts) / float64(s.Trees)
	factor := float64(s.RootWeight) / float64(s.RootRollouts)
	isCounted := a.algorithm.Strategy.PlannedRollouts == 0
	inPython := method.SearchOf(a.algorithm.Strategy) != nil
	var cure string
	switch {
	case isCounted && inPython:
		cure = fmt.Sprintf("Declare the size beside the search, as in `planned_rollouts = %.0f`", math.Round(size))
	case isCounted:
		cure = fmt.Sprintf("Set PlannedRollouts of the strategy to %.0f", math.Round(size))
	case method.OwnSearchOf(a.algorithm.Strategy) == nil && factor >= oversizedFactor:
		cure = "Give the search only as many forks as the rollouts reach"
	default:
		return ""
	}
	return fmt.Sprintf("the root has the weight of %.4g planned rollouts, but none of %s has trained that many: the mean is %.4g. "+
		"So a rollout weighs %.3g times as much as in a group, which can scale the gradient by that factor. %s",
		float64(s.RootWeight)/float64(s.Trees), trees, size, factor, cure)
}
