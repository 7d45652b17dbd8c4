package job

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"focus/cmd/internal/run/method"
	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/run/tally"
	"focus/internal/notice"
)

// Trees are wasteful below this share of effective rollouts, or above this share of tokens that are never compared.
const (
	leastEffective = 1.0 / 3
	mostUncompared = 1.0 / 4
)

// warnOfShapes warns of the trees of each source, once enough of them have ended.
func (a *advisor) warnOfShapes(p rundir.Progress, enough int) {
	sources := p.Sources
	if len(sources) == 0 {
		sources = map[string]*tally.Tally{"": &p.Tally}
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		s := sources[name].Shapes
		// Small trees end first, so the first ones of many are no fair sample.
		if s.Trees < enough || int64(s.Rollouts) < 2*p.InFlight {
			continue
		}
		trees := "the trees"
		if name != "" {
			trees += " of " + name
		}
		a.plan.Warnings.Warn(notice.TreeWasteful, a.wasteWarning(trees, s))
		a.plan.Warnings.Warn(notice.TreeSize, a.sizeWarning(trees, s))
		a.plan.Warnings.WarnAbout(notice.KeyUnused, "gamma", a.unusedGamma(p.Shapes))
	}
}

// wasteWarning is empty unless much of the sampling teaches little or nothing.
func (a *advisor) wasteWarning(trees string, s tally.Shapes) string {
	var causes []string
	if s.Effective < leastEffective*float64(s.Rollouts) {
		causes = append(causes, "Each fork divides a weight, so the branches after many forks hardly count")
	}
	// A teacher, or a baseline from earlier groups, also trains a turn that has no rival in its tree.
	needsRivals := a.algorithm.Estimate.distill.Weight == 0 && !a.algorithm.CreditKeepsState()
	if needsRivals && s.UncomparedShare() > mostUncompared {
		causes = append(causes, "The only trunk of a tree learns nothing, and neither does a path that is unfinished or pruned")
	}
	if causes == nil {
		return ""
	}
	return fmt.Sprintf("%s waste much of their sampling: %s. %s. Begin with several rollouts, fork each of them once, and finish them "+
		"within search.budget, as `search: pairs` does; see `focus help search`", trees, s.Describe(), strings.Join(causes, ". "))
}

// oversized is the factor from which a built-in search is too large for its rollouts. Early ends give `pairs` at most 2.
const oversized = 3

// sizeWarning is empty if a tree has had the size of the root's weight, or if a user has declared that size for a function.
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
	case method.OwnSearchOf(a.algorithm.Strategy) == nil && factor >= oversized:
		cure = "Give the search only as many forks as the rollouts reach"
	default:
		return ""
	}
	return fmt.Sprintf("the root has the weight of %.4g planned rollouts, but none of %s has trained that many: the mean is %.4g. "+
		"So a rollout weighs %.3g times as much as in a group, which can scale the gradient by that factor. %s",
		float64(s.RootWeight)/float64(s.Trees), trees, size, factor, cure)
}
