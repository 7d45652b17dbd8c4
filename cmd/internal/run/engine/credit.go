package engine

import (
	"fmt"

	"focus/cmd/internal/run/shaping"
	"focus/dataset"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// estimator gives one tree its credit. agent is as in [Credit].
type estimator func(agent string, numbers credit.Tree) (*credit.Credit, error)

// describe converts a finished tree, with its advantages, for the data set.
func (e *engine) describe(s *source, t *search.Tree, found findings, estimate estimator) (dataset.Tree, error) {
	numbers, err := numbersOf(t, e.Fold, s.Shares())
	if err == nil {
		err = e.filter.fill(t, numbers)
	}
	if err != nil {
		return dataset.Tree{}, err
	}
	numbers.Planned = s.RootWeight.of(t, e.ComparesHints)
	e.separateHints(t, numbers)
	e.markMistakes(t, found, numbers)
	invented := e.needsNoReward(s, t, numbers)
	worth, err := estimate("", numbers)
	if err != nil {
		return dataset.Tree{}, fmt.Errorf("credit: %w", err)
	}
	out := dataset.Tree{
		ID: t.ID, Group: e.Seed.Group(t.Task), Task: t.Task, Tools: s.tools(t.Task), Text: s.scorer.text,
		OutcomeAdaptive: e.Strategy.OutcomeAdaptive(), ZeroSpread: worth.ZeroSpread && !s.distills(),
	}
	for n := range t.Nodes() {
		c := dataset.Checkpoint{
			Parent: n.Parent, State: n.State, Visits: n.Visits, Value: worth.Nodes[n.ID].Value, Prior: n.Expansion.Prior,
			Proposal: n.Expansion.Sampling.Name, Allocator: n.Expansion.Allocator, Pass: n.Expansion.Pass,
			Rollout: e.Seed.Rollout(t.Task, n.State.Branch),
			Attempt: n.Attempt, Probe: n.Probe(), LeftOut: leftOut(n, worth), Apart: numbers.Nodes[n.ID].Apart, Estimate: n.Estimate,
		}
		if n.Parent == n.Expansion.From {
			c.Note = n.Expansion.Note
		}
		if c.Value == nil || invented {
			c.Value = n.Estimate
		}
		c.Advantages, c.Weight = worth.Turns(int(n.ID))
		c.Weights = e.turnWeights(t, n, worth)
		out.Nodes = append(out.Nodes, c)
	}
	err = e.creditAgents(s, t, numbers, estimate, &out)
	return out, err
}

// turnWeights returns the weight of each turn of an edge, where 0 masks a turn. It is nil if none is masked.
func (e *engine) turnWeights(t *search.Tree, n *search.Node, worth *credit.Credit) []float64 {
	if e.UnscoredKeepLoss || worth.Nodes[n.ID].Advantage != nil {
		return worth.TurnWeights(int(n.ID))
	}
	// A branch whose reward broke has the advantages of its shared turns, so a trainer takes its row. Its own
	// tokens would then count in a KL term and in a mean over tokens.
	for above := range t.Path(n.ID) {
		if worth.Nodes[above.ID].Advantage != nil {
			return make([]float64, n.State.Len()-t.Node(n.Parent).State.Len())
		}
	}
	return worth.TurnWeights(int(n.ID))
}

// leftOut says why a rollout is not trained. It is empty if the rollout is trained.
func leftOut(n *search.Node, worth *credit.Credit) string {
	switch {
	case n.Pruned:
		return dataset.InvalidPruned
	case !finished(n):
		return ""
	case n.State.Reason() == rollout.StopPictureToken:
		return dataset.InvalidPictureToken
	case worth.Nodes[n.ID].Masked:
		return dataset.InvalidOverlong
	case worth.Dropped:
		return dataset.InvalidZeroSpread
	case worth.Nodes[n.ID].Skipped:
		return dataset.InvalidMasked
	}
	return ""
}

// numbersOf converts a tree for the estimators. It has the same nodes, with rewards instead of
// checkpoints.
func numbersOf(t *search.Tree, rules *shaping.FoldRules, shares shaping.Shares) (credit.Tree, error) {
	out := credit.Tree{Task: string(t.Task.ID), Nodes: make([]credit.Node, t.Len())}
	shaped := make([][]float64, t.Len())
	if rules != nil && *rules != (shaping.FoldRules{}) {
		var err error
		shaped, err = rules.ShapeTree(t)
		if err != nil {
			return credit.Tree{}, err
		}
	}
	for n := range t.Nodes() {
		turns, err := t.Edge(n.ID)
		if err != nil {
			return credit.Tree{}, err
		}
		c := credit.Node{Parent: int(n.Parent), Subtree: int(n.TreeOf()), Probe: n.Probe(), Apart: n.BeginsApart(), Turns: len(turns)}
		if n.Depth > 1 {
			c.Subtree = out.Nodes[n.Parent].Subtree
		}
		for _, turn := range turns {
			if turn.Unused() == "" {
				c.Tokens += turn.Context.Len() - turn.PrefixLen
			}
			c.EdgeReward += turn.Penalty
			c.EdgeReward += shares.Step(turn)
		}
		c.Shaping = shaped[n.ID]
		if compared(n) {
			c.Reward, c.Truncated = shares.Outcome(n.State), n.State.Truncated || n.State.Reason().Truncated()
		}
		out.Nodes[n.ID] = c
	}
	return out, nil
}

// finished reports whether a node is the end of a rollout that did not fail.
func finished(n *search.Node) bool { return n.Failure == nil && n.State.Done() }

// compared reports whether the reward of a node counts for the advantages of its group. A rollout that has sampled
// a token of pictures is not trained. With the rewards 1, 1 and its 0, the other two would both be pushed up.
func compared(n *search.Node) bool {
	return finished(n) && !n.Pruned && n.State.Reason() != rollout.StopPictureToken
}

// Shares divides the returns of the source's rollouts.
func (s *Source) Shares() shaping.Shares { return shaping.Shares{Judged: s.Judged()} }
