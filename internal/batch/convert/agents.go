package convert

import (
	"fmt"
	"slices"

	"focus/dataset"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// scoredAgents returns the names of all agents of a tree, or nil if no rollout gives them scores of their own.
func scoredAgents(t *search.Tree) []string {
	var names []string
	ownScores := false
	for n := range t.Leaves() {
		ownScores = ownScores || n.State.HasAgentScores()
	}
	if !ownScores {
		return nil
	}
	for n := range t.Leaves() {
		names = append(names, n.State.AgentNames()...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// creditAgents computes separate advantages for each agent of a converted tree, if the agents have their own scores.
// numbers is the estimator's input for the whole rollouts.
//
// The first player of a game may win nine times in ten. Compared with the second one, each of its moves
// would look good.
func (c Converter) creditAgents(t *search.Tree, numbers credit.Tree, out *dataset.Tree) error {
	names := scoredAgents(t)
	if names == nil {
		return nil
	}
	for i := range out.Nodes {
		at := &out.Nodes[i]
		at.Agents = map[string]dataset.AgentCredit{}
		// The mark for zero variance of the whole rollouts is removed. In a game where one agent wins what the other
		// loses, all rollouts have the same reward.
		if at.LeftOut == dataset.InvalidZeroSpread {
			at.LeftOut = ""
		}
	}
	someAreScored, someHaveSpread := false, false
	for _, name := range names {
		own, err := c.numbersOfAgent(t, numbers, name)
		if err != nil {
			return err
		}
		credits, err := c.Estimate(name, own)
		if err != nil {
			return fmt.Errorf("credit of the agent %q: %w", name, err)
		}
		for n := range t.Nodes() {
			got := dataset.AgentCredit{LeftOut: leftOut(n, credits)}
			got.Advantages, got.Weight = credits.Turns(int(n.ID))
			got.Weights = c.turnWeights(t, n, credits)
			out.Nodes[n.ID].Agents[name] = got
		}
		isScored := slices.ContainsFunc(credits.Nodes, func(n credit.NodeCredit) bool { return n.Leaves > 0 })
		someAreScored = someAreScored || isScored
		someHaveSpread = someHaveSpread || isScored && !credits.ZeroSpread
	}
	// A group has zero variance only if no agent's rewards differ. Otherwise its task still teaches something, and must
	// not be skipped.
	out.ZeroSpread = someAreScored && !someHaveSpread
	return nil
}

// numbersOfAgent returns the estimator's input for one agent: the tree with only that agent's rewards and tokens.
func (c Converter) numbersOfAgent(t *search.Tree, whole credit.Tree, name string) (credit.Tree, error) {
	own := credit.Tree{Task: whole.Task, Nodes: slices.Clone(whole.Nodes), Planned: whole.Planned}
	for n := range t.Nodes() {
		turns, err := t.Edge(n.ID)
		if err != nil {
			return own, err
		}
		node := &own.Nodes[n.ID]
		// Only the agent's own tokens count, so that it gets no length penalty for an opponent that talks too much.
		node.Tokens = 0
		for _, turn := range turns {
			if turn.AgentName() == name && turn.Unused() == "" {
				node.Tokens += turn.Context.Len() - turn.PrefixLen
			}
		}
		node.Reward = nil
		node.Filter = nil
		// A mistake counts only for the agent that made it. Otherwise the opponent's turns before the
		// mistake would be spared too.
		if node.Mistake != nil && slices.Collect(n.State.Turns())[*node.Mistake].AgentName() != name {
			node.Mistake = nil
		}
		if Compared(n) && takesPart(n.State, name) {
			c.setReward(node, n.State.ScoredAs(name))
		}
	}
	if err := c.amend(name, own); err != nil {
		return own, err
	}
	// A rollout in which the agent never moved says nothing about its moves, so it is not in its baseline.
	for n := range t.Nodes() {
		if !takesPart(n.State, name) {
			own.Nodes[n.ID].Reward = nil
		}
	}
	return own, nil
}

func takesPart(s rollout.State, name string) bool { return slices.Contains(s.AgentNames(), name) }
