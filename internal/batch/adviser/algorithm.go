package adviser

import (
	"fmt"

	"focus/internal/batch/convert"
	"focus/internal/batch/tally"
	"focus/internal/batch/wording"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// Algorithm has the parts of a job that decide what a trainer learns from its rewards.
type Algorithm struct {
	Strategy search.Strategy
	// ForksOnlyAtRoot says that the rollouts that are compared with each other never share a turn. It is read only if
	// the strategy has hindsight and a fixed size.
	ForksOnlyAtRoot bool
	// Estimator is the name of the advantage estimator, and Estimate its function. Can has the abilities of its method.
	Estimator string
	Estimate  func(credit.Tree) (*credit.Credit, error)
	Can       credit.Abilities
	Weighting credit.Weighting
	// HasFoldRules says that single turns around folds get rewards.
	HasFoldRules bool
	Sampling     rollout.SamplingParams
	Language     wording.Language
}

// NoAdvantageWarning returns a warning if every advantage of the job will be 0, so that a trainer learns nothing.
// Otherwise the result is empty.
func (a Algorithm) NoAdvantageWarning() string {
	size := a.Strategy.Rollouts
	if size != 1 && !a.Strategy.OffAnchor() && !a.Can.ReadsMistakes {
		const same = ", so all rollouts of a task are the same and their advantages are 0: a trainer learns nothing from this run. "
		switch {
		case a.Sampling.Temperature == 0:
			return "sampling.temperature is 0" + same + "Use temperature 1"
		case a.Sampling.TopK == 1:
			return "sampling.top_k is 1" + same + "Remove it"
		}
	}
	if size == 1 && a.comparesRollouts() {
		return fmt.Sprintf("each task has one rollout, and the advantage estimator %q compares the rollouts of a task: every advantage is 0, and a trainer learns nothing from this run. %s; see `focus help no-advantage`",
			a.Estimator, a.Language.Say("Raise search.size to 2 or more"))
	}
	return ""
}

// comparesRollouts reports whether the advantage is always 0 if a task has only one rollout.
func (a Algorithm) comparesRollouts() bool {
	if a.HasFoldRules || a.Can.ReadsMistakes {
		return false // turns have rewards of their own
	}
	reward := 1.0
	c, err := a.Estimate(credit.Tree{Nodes: []credit.Node{{Parent: credit.NoParent}, {Turns: 1, Reward: &reward}}})
	if err != nil || len(c.Nodes) != 2 {
		return false
	}
	advantage := c.Nodes[1].Advantage
	return advantage == nil || *advantage == 0
}

// BiasWarning names the first reason why the advantages of the job can reverse the sign of a gradient, and says how to
// get an unbiased gradient. risks counts the causes of bias in the groups so far. The result is empty if there is no
// such reason.
func (a Algorithm) BiasWarning(risks map[tally.Risk]int) string {
	var cause, advice string
	switch s := a.Strategy; {
	case a.choosesWithHindsight():
		cause = fmt.Sprintf("search %q chooses its forks by what was sampled after them", s.Name)
		advice = "use `search: pairs`"
	case s.OffAnchor():
		cause = "search.proposal lets a trainer correct each token, but not the turns that follow it"
		advice = "remove that key"
	case risks[tally.RiskBudget] > 0:
		cause = "search.budget has ended a search early, so short rollouts count more than long ones"
		advice = "raise search.budget until no search reaches it"
	case risks[tally.RiskUnfinished] > 0:
		cause = "the search or its budget has left paths unfinished, and only the others are trained"
		advice = "play each path to its end within the budget, as `search: pairs` does"
	case risks[tally.RiskHindsight] > 0:
		cause = "the search has read a reward or a value, and then forked a rollout that had gone on already"
		advice = "choose each fork before sampling past it, as `search: pairs` does"
	case risks[tally.RiskUneven] > 0 && a.countsRollouts():
		cause = "the advantage estimator counts the rollouts after a turn, and their number can depend on that turn"
		advice = "use `credit: td`, with the default of its `value`"
	case risks[tally.RiskSurvivor] > 0:
		cause = "the infrastructure has ended a rollout that had survived its `chance`, and stopped paths escape such failures"
		advice = "mend the cause of the failures"
	case risks[tally.RiskMasked] > 0:
		cause = "credit.overlong: mask has left out a rollout, so a rollout that is behind gains by running into a limit"
		advice = "use `credit.overlong: score`"
	case risks[tally.RiskNotes] > 0:
		cause = "notes are trained that were sampled with other parameters than the job's"
		advice = "remove `sampling` from the context manager"
	case risks[tally.RiskGraded] > 0 && trainsNoBranches(s):
		cause = "the size of a group depends on its rewards, which have more than two values"
		advice = "use groups of a fixed size, without `pilot` and `until_spread` in `search`"
	default:
		return ""
	}
	return fmt.Sprintf("%s. A training can then make a better move rarer. For an unbiased gradient, %s; see `focus help reference/gradients`", cause, a.Language.Say(advice))
}

// choosesWithHindsight reports whether the search chooses its forks by what was sampled after them, in a way that can
// bias the gradient. A tree of a fixed size that forks only at its root is a plain group, and has no such bias.
func (a Algorithm) choosesWithHindsight() bool {
	return a.Strategy.Hindsight() && (a.Strategy.Rollouts == 0 || !a.ForksOnlyAtRoot)
}

// countsRollouts reports whether the estimator is known to give an edge of a tree more weight, in the loss or in a
// baseline, if more rollouts follow that edge.
func (a Algorithm) countsRollouts() bool {
	return a.Weighting == credit.LeafMean || a.Can.CountsRollouts
}

// trainsNoBranches reports whether a search strategy trains only rollouts that begin at the root. The branches of such a
// strategy, if it has any, are probes.
func trainsNoBranches(s search.Strategy) bool {
	return convert.RootWeight(s) == credit.FirstRollouts && !s.Rewinds()
}
