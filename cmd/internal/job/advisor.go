package job

import (
	"cmp"
	"fmt"

	"focus/cmd/internal/job/method"
	"focus/internal/batch/adviser"
	"focus/internal/batch/tally"
	"focus/search/credit"
)

// advisor warns if the search and the advantage estimator of a job would teach a trainer little, or the wrong thing.
// It refuses nothing.
type advisor struct {
	plan      *Plan
	sources   Sources
	algorithm *Algorithm
	// forksOnlyAtRoot is that of [adviser.Algorithm]. It is set once before the run, because a trainer can open sources
	// while the run reports its warnings.
	forksOnlyAtRoot bool
}

// firstBiasWarning returns the warning about a biased gradient that follows from the job's settings alone. It must be
// called before the run begins.
func (a *advisor) firstBiasWarning() string {
	s := a.algorithm.Strategy
	a.forksOnlyAtRoot = s.Hindsight() && s.Rollouts != 0 && a.algorithm.allForkOnlyAtRoot(a.sources)
	return a.biasWarning(nil)
}

// biasWarning is [adviser.Algorithm.BiasWarning] for a job that can have a teacher.
func (a *advisor) biasWarning(risks map[tally.Risk]int) string {
	if a.algorithm.Estimate.distill.Only {
		return "" // no advantage comes from a reward
	}
	return a.described().BiasWarning(risks)
}

// noAdvantageWarning is [adviser.Algorithm.NoAdvantageWarning] for a job that can have a teacher, or an estimator in
// Python. Both can give advantages to equal rollouts.
func (a *advisor) noAdvantageWarning() string {
	if a.algorithm.Estimate.distill.Weight != 0 || method.HasCredit(a.algorithm.Estimate.Method) {
		return ""
	}
	return a.described().NoAdvantageWarning()
}

func (a *advisor) described() adviser.Algorithm {
	e, c := a.algorithm.Estimate, &a.plan.Config
	return adviser.Algorithm{
		Strategy: a.algorithm.Strategy, ForksOnlyAtRoot: a.forksOnlyAtRoot, Sampling: c.Sampling.params(), Language: a.plan.language(),
		Estimator: c.Credit.Kind, Estimate: e.Estimate, Can: e.abilities(), HasFoldRules: e.Fold != nil,
		Weighting: cmp.Or(e.Options, &credit.Options{}).Weighting,
	}
}

// unusedValues returns a warning if the job has a value model by which its search could rank nodes, and the search does
// not. Otherwise the result is empty.
func (a *advisor) unusedValues() string {
	key := map[string]string{"beam": "rank: estimate", "best-first": "rank: estimate", "puct": "step: 1"}[a.algorithm.Strategy.Name]
	if key == "" || !a.algorithm.Values.valuesEveryNode() || a.algorithm.Strategy.Values() {
		return ""
	}
	return fmt.Sprintf("%s does not rank its nodes by the value model. If it should, set %s", a.algorithm.Strategy.Name, a.plan.worded("`search."+key+"`"))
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
