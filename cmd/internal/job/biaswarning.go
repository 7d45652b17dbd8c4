package job

import (
	"fmt"

	"focus/internal/batch/tally"
	"focus/search/credit"
)

// biasWarning names the first reason why the advantages of the job can reverse the sign of a gradient, and says how to
// get an unbiased gradient. risks counts the causes of bias in the groups so far. The result is empty if there is no
// such reason.
func (a *advisor) biasWarning(risks map[tally.Risk]int) string {
	var cause, cure string
	switch s := a.algorithm.Strategy; {
	case a.algorithm.Estimate.distill.Only:
		return "" // no advantage comes from a reward
	case a.hasHindsight:
		cause = fmt.Sprintf("search %q chooses its forks by what was sampled after them", s.Name)
		cure = "use `search: pairs`"
	case s.OffAnchor():
		cause = "search.proposal lets a trainer correct each token, but not the turns that follow it"
		cure = "remove that key"
	case risks[tally.RiskBudget] > 0:
		cause = "search.budget has ended a search early, so short rollouts count more than long ones"
		cure = "raise search.budget until no search reaches it"
	case risks[tally.RiskUnfinished] > 0:
		cause = "the search or its budget has left paths unfinished, and only the others are trained"
		cure = "play each path to its end within the budget, as `search: pairs` does"
	case risks[tally.RiskHindsight] > 0:
		cause = "the search has read a reward or a value, and then forked a rollout that had gone on already"
		cure = "choose each fork before sampling past it, as `search: pairs` does"
	case risks[tally.RiskUneven] > 0 && a.algorithm.Estimate.countsRollouts():
		cause = "the advantage estimator counts the rollouts after a turn, and their number can depend on that turn"
		cure = "use `credit: td`, with the default of its `value`"
	case risks[tally.RiskSurvivor] > 0:
		cause = "the infrastructure has ended a rollout that had survived its `chance`, and stopped paths escape such failures"
		cure = "mend the cause of the failures"
	case risks[tally.RiskMasked] > 0:
		cause = "credit.overlong: mask has left out a rollout, so a rollout that is behind gains by running into a limit"
		cure = "use `credit.overlong: score`"
	case risks[tally.RiskNotes] > 0:
		cause = "notes are trained that were sampled with other parameters than the job's"
		cure = "remove `sampling` from the context manager"
	case risks[tally.RiskGraded] > 0 && trainsOnlyRoots(s):
		cause = "the size of a group depends on its rewards, which have more than two values"
		cure = "use groups of a fixed size, without `pilot` and `until_spread` in `search`"
	default:
		return ""
	}
	return fmt.Sprintf("%s. A training can then make a better move rarer. For an unbiased gradient, %s; see `focus help reference/gradients`", cause, a.plan.worded(cure))
}

// choosesWithHindsight reports whether the search chooses its forks by what was sampled after them, in a way that can
// bias the gradient. A tree of a fixed size that forks only at its root is a plain group, and has no such bias.
func (a *advisor) choosesWithHindsight() bool {
	return a.algorithm.Strategy.Hindsight() && (a.algorithm.Strategy.Rollouts == 0 || !a.algorithm.allForkOnlyAtRoot(a.sources))
}

// countsRollouts reports whether the estimator is known to give an edge of a tree more weight, in the loss or in a
// baseline, if more rollouts follow that edge.
func (e Estimator) countsRollouts() bool {
	if e.Options != nil && e.Options.Weighting == credit.LeafMean {
		return true
	}
	return e.abilities().CountsRollouts
}

// unusedGamma returns a warning if the job sets credit.gamma and that key discounts no turn. Otherwise the result is
// empty. trees describes the trees that have ended, and is zero before the run.
func (a *advisor) unusedGamma(trees tally.Shapes) string {
	if a.algorithm.Estimate.Options == nil || a.algorithm.Estimate.Options.Gamma == 1 {
		return ""
	}
	const cure = ". To prefer short rollouts, subtract a penalty for each turn from the reward"
	if !a.algorithm.Estimate.abilities().Discounts {
		return "credit.gamma changes no advantage, because only the estimators td, gae and shrunk discount" + cure
	}
	if trees.Forks == 0 && (trees.Trees > 0 || a.algorithm.allForkOnlyAtRoot(a.sources)) {
		return "credit.gamma discounts once for each fork, and not for each turn. The rollouts that this job compares " +
			"all part at the same node, so it treats long and short ones alike" + cure
	}
	return ""
}

// abilities returns those of the estimator's method. They are empty if it has none.
func (e Estimator) abilities() credit.Abilities {
	return credit.Estimator{Method: e.Method}.Abilities()
}
