package engine

import (
	"focus/dataset"
	"focus/internal/batch/convert"
	"focus/internal/batch/shaping"
	"focus/internal/turn/returns"
	"focus/search"
	"focus/search/credit"
)

// Estimator has the advantage estimator of a run, and says what it needs to know of a tree.
type Estimator struct {
	// Credit computes the advantages. Without it, a group has only its tree, and no rows.
	Credit Credit
	// Fold has the rules that reward single turns around folds, or is nil.
	Fold *shaping.FoldRules
	// DropBy names the value by which the filter for zero-variance groups compares rollouts; see
	// [credit.Options.DropBy].
	DropBy string
	// ReadsMistakes says that Credit reads the turn of each rollout's mistake, [credit.Node].Mistake.
	ReadsMistakes bool
	// ComparesHints says that Credit may compare branches that were given different hints.
	ComparesHints bool
	// OnlyDistill says that advantages come from the teachers alone.
	OnlyDistill bool
}

// EstimatorOf returns the [Estimator] of a method that reads only the numbers of a tree. fold can be nil.
func EstimatorOf(e credit.Estimator, fold *shaping.FoldRules) Estimator {
	return Estimator{Credit: CreditOf(e.Estimate), Fold: fold, DropBy: e.Options.DropBy, ReadsMistakes: e.Abilities().ReadsMistakes}
}

// creditor turns scored trees into trees with advantages. It is safe for concurrent use.
type creditor struct {
	Estimator
	seed     Seed
	strategy search.Strategy
	filter   *dropFilter
}

func newCreditor(c Config) *creditor {
	return &creditor{Estimator: c.Estimator, seed: c.Seed, strategy: c.Strategy, filter: newFilter(c.Estimator.DropBy, c.Sources)}
}

// estimator computes the advantages of one tree. agent is empty for whole rollouts, or names the agent
// whose scores numbers has.
type estimator func(agent string, numbers credit.Tree) (*credit.Credit, error)

// withAdvantages computes the advantages of a finished tree, and converts it into the input of [dataset.Build].
func (c *creditor) withAdvantages(s *source, t *search.Tree, found findings, estimate estimator) (dataset.Tree, error) {
	converter := convert.Converter{
		Estimate: estimate, Seed: string(c.seed), Planned: s.RootWeight.of(t, c.ComparesHints),
		Judged: s.Judged(), ComparesHints: c.ComparesHints,
	}
	if c.Fold != nil {
		converter.FoldRules = convert.FoldRules(*c.Fold)
	}
	invented := false
	converter.Amend = func(agent string, numbers credit.Tree) error {
		if agent != "" {
			c.filter.fillAgent(t, numbers, agent)
			c.addStandInRewards(s, t, numbers)
			return nil
		}
		err := c.filter.fill(t, numbers)
		c.markMistakes(t, found, numbers)
		invented = c.addStandInRewards(s, t, numbers)
		return err
	}
	out, err := converter.Convert(t)
	out.Tools = s.tools(t.Task)
	out.Text = s.scorer.text
	// The strategy decides whether the tree counts as adaptive, also if one failed rollout stands in for the real tree.
	out.OutcomeAdaptive = c.strategy.OutcomeAdaptive()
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
