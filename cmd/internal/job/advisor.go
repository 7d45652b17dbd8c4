package job

import (
	"fmt"

	"focus/cmd/internal/job/method"
	"focus/search/credit"
)

// advisor warns if the search and the advantage estimator of a job would teach a trainer little, or the wrong thing.
// It refuses nothing.
type advisor struct {
	plan      *Plan
	sources   Sources
	algorithm *Algorithm
	// hasHindsight says that the search chooses its forks by what was sampled after them. It is set once before the
	// run, because a trainer can open sources while the run reports its warnings.
	hasHindsight bool
}

// firstBiasWarning returns the warning about a biased gradient that follows from the job's settings alone. It must be
// called before the run begins.
func (a *advisor) firstBiasWarning() string {
	a.hasHindsight = a.choosesWithHindsight()
	return a.biasWarning(nil)
}

// noAdvantageWarning returns a warning if every advantage of the job will be 0, so that a trainer learns nothing.
// Otherwise the result is empty.
func (a *advisor) noAdvantageWarning() string {
	if a.algorithm.Estimate.distill.Weight != 0 || method.HasCredit(a.algorithm.Estimate.Method) {
		return ""
	}
	size := a.algorithm.Strategy.Rollouts
	if size != 1 && !a.algorithm.Strategy.OffAnchor() && !a.algorithm.Estimate.readsMistakes() {
		const same = ", so all rollouts of a task are the same and their advantages are 0: a trainer learns nothing from this run. "
		switch sampling := a.plan.Config.Sampling.params(); {
		case sampling.Temperature == 0:
			return "sampling.temperature is 0" + same + "Use temperature 1"
		case sampling.TopK == 1:
			return "sampling.top_k is 1" + same + "Remove it"
		}
	}
	if size == 1 && a.comparesRollouts() {
		return fmt.Sprintf("each task has one rollout, and the advantage estimator %q compares the rollouts of a task: every advantage is 0, and a trainer learns nothing from this run. %s; see `focus help no-advantage`",
			a.plan.Config.Credit.Kind, a.plan.worded("Raise search.size to 2 or more"))
	}
	return ""
}

// comparesRollouts reports whether the advantage is always 0 if a task has only one rollout.
func (a *advisor) comparesRollouts() bool {
	if a.algorithm.Estimate.Fold != nil || a.algorithm.Estimate.readsMistakes() {
		return false // turns have rewards of their own
	}
	reward := 1.0
	c, err := a.algorithm.Estimate.Estimate(credit.Tree{Nodes: []credit.Node{{Parent: credit.NoParent}, {Turns: 1, Reward: &reward}}})
	if err != nil || len(c.Nodes) != 2 {
		return false
	}
	advantage := c.Nodes[1].Advantage
	return advantage == nil || *advantage == 0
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
