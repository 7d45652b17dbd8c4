package engine

import (
	"focus/agent/group"
	"focus/dataset"
	"focus/internal/returns"
	"focus/search"
	"focus/search/credit"
)

// estimator gives one tree its credit. agent is as in [Credit].
type estimator func(agent string, numbers credit.Tree) (*credit.Credit, error)

// describe converts a finished tree, with its advantages, for the data set.
func (e *engine) describe(s *source, t *search.Tree, found findings, estimate estimator) (dataset.Tree, error) {
	c := group.Converter{
		Estimate: estimate, Seed: string(e.Seed), Planned: s.RootWeight.of(t, e.ComparesHints),
		Judged: s.Judged(), ComparesHints: e.ComparesHints, UnscoredKeepLoss: e.UnscoredKeepLoss,
	}
	if e.Fold != nil {
		c.FoldRules = group.FoldRules(*e.Fold)
	}
	invented := false
	c.Amend = func(agent string, numbers credit.Tree) error {
		if agent != "" {
			e.filter.fillAgent(t, numbers, agent)
			e.needsNoReward(s, t, numbers)
			return nil
		}
		err := e.filter.fill(t, numbers)
		e.markMistakes(t, found, numbers)
		invented = e.needsNoReward(s, t, numbers)
		return err
	}
	out, err := c.Convert(t)
	out.Tools = s.tools(t.Task)
	out.Text = s.scorer.text
	out.OutcomeAdaptive = e.Strategy.OutcomeAdaptive() // also if one failed rollout stands for the tree
	out.ZeroSpread = out.ZeroSpread && !s.distills()
	if invented {
		// The values of invented rewards mean nothing.
		for i := range out.Nodes {
			out.Nodes[i].Value = out.Nodes[i].Estimate
		}
	}
	return out, err
}

// finished reports whether a node is the end of a rollout that did not fail.
func finished(n *search.Node) bool { return n.Failure == nil && n.State.Done() }

// Shares divides the returns of the source's rollouts.
func (s *Source) Shares() returns.Shares { return returns.Shares{Judged: s.Judged()} }
