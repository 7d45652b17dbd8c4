package engine

import (
	"focus/dataset"
	"focus/internal/batch/convert"
	"focus/internal/turn/returns"
	"focus/search"
	"focus/search/credit"
)

// estimator computes the advantages of one tree. agent is empty for whole rollouts, or names the agent
// whose scores numbers has.
type estimator func(agent string, numbers credit.Tree) (*credit.Credit, error)

// withAdvantages computes the advantages of a finished tree, and converts it into the input of [dataset.Build].
func (e *engine) withAdvantages(s *source, t *search.Tree, found findings, estimate estimator) (dataset.Tree, error) {
	c := convert.Converter{
		Estimate: estimate, Seed: string(e.Seed), Planned: s.RootWeight.of(t, e.ComparesHints),
		Judged: s.Judged(), ComparesHints: e.ComparesHints,
	}
	if e.Fold != nil {
		c.FoldRules = convert.FoldRules(*e.Fold)
	}
	invented := false
	c.Amend = func(agent string, numbers credit.Tree) error {
		if agent != "" {
			e.filter.fillAgent(t, numbers, agent)
			e.addStandInRewards(s, t, numbers)
			return nil
		}
		err := e.filter.fill(t, numbers)
		e.markMistakes(t, found, numbers)
		invented = e.addStandInRewards(s, t, numbers)
		return err
	}
	out, err := c.Convert(t)
	out.Tools = s.tools(t.Task)
	out.Text = s.scorer.text
	// The strategy decides whether the tree counts as adaptive, also if one failed rollout stands in for the real tree.
	out.OutcomeAdaptive = e.Strategy.OutcomeAdaptive()
	out.ZeroSpread = out.ZeroSpread && !s.distills()
	if invented {
		// Rollouts without a reward were given a stand-in, so that a teacher can train them. The values of nodes that
		// follow from it mean nothing.
		for i := range out.Nodes {
			out.Nodes[i].Value = out.Nodes[i].Estimate
		}
	}
	return out, err
}

// Shares returns the rule that divides the return of a source's rollout into rewards of steps and an outcome.
func (s *Source) Shares() returns.Shares { return returns.Shares{Judged: s.Judged()} }
