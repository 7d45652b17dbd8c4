package engine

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

// creditAgents replaces the credit of a described tree by one for each agent, if the agents have their own scores.
// numbers are those of the whole rollouts.
//
// The first player of a game may win nine times in ten. Compared with the second one, each of its moves would look good.
func (e *engine) creditAgents(s *source, t *search.Tree, numbers credit.Tree, estimate estimator, out *dataset.Tree) error {
	names := scoredAgents(t)
	if names == nil {
		return nil
	}
	for i := range out.Nodes {
		c := &out.Nodes[i]
		c.Agents = map[string]dataset.AgentCredit{}
		// In a game where one wins what the other loses, the rollouts all have the same reward.
		if c.LeftOut == dataset.InvalidZeroSpread {
			c.LeftOut = ""
		}
	}
	someAreScored, someHaveSpread := false, false
	for _, name := range names {
		own, err := e.numbersOfAgent(s, t, numbers, name)
		if err != nil {
			return err
		}
		worth, err := estimate(name, own)
		if err != nil {
			return fmt.Errorf("credit of the agent %q: %w", name, err)
		}
		for n := range t.Nodes() {
			c := dataset.AgentCredit{LeftOut: leftOut(n, worth)}
			c.Advantages, c.Weight = worth.Turns(int(n.ID))
			c.Weights = e.turnWeights(t, n, worth)
			out.Nodes[n.ID].Agents[name] = c
		}
		isScored := slices.ContainsFunc(worth.Nodes, func(n credit.NodeCredit) bool { return n.Leaves > 0 })
		someAreScored = someAreScored || isScored
		someHaveSpread = someHaveSpread || isScored && !worth.ZeroSpread
	}
	// A task teaches something, and must not rest, as long as the rewards of one agent differ.
	out.ZeroSpread = someAreScored && !someHaveSpread && !s.distills()
	return nil
}

// numbersOfAgent returns the numbers of a tree as one agent has them: with its rewards and its tokens.
func (e *engine) numbersOfAgent(s *source, t *search.Tree, whole credit.Tree, name string) (credit.Tree, error) {
	own := credit.Tree{Task: whole.Task, Nodes: slices.Clone(whole.Nodes), Planned: whole.Planned}
	for n := range t.Nodes() {
		turns, err := t.Edge(n.ID)
		if err != nil {
			return own, err
		}
		c := &own.Nodes[n.ID]
		// The penalty for length must not fall on a player whose opponent talks too much.
		c.Tokens = 0
		for _, turn := range turns {
			if turn.AgentName() == name && turn.Unused() == "" {
				c.Tokens += turn.Context.Len() - turn.PrefixLen
			}
		}
		c.Reward = nil
		c.Filter = nil
		// The mistake of one player must not spare its opponent.
		if c.Mistake != nil && slices.Collect(n.State.Turns())[*c.Mistake].AgentName() != name {
			c.Mistake = nil
		}
		if compared(n) && takesPart(n.State, name) {
			state := n.State.ScoredAs(name)
			c.Reward = s.Shares().Outcome(state)
			c.Filter = e.filter.valueOf(state)
		}
	}
	e.needsNoReward(s, t, own)
	// A rollout in which the agent never moved says nothing about its moves, so it is not in its baseline.
	for n := range t.Nodes() {
		if !takesPart(n.State, name) {
			own.Nodes[n.ID].Reward = nil
		}
	}
	return own, nil
}

func takesPart(s rollout.State, name string) bool { return slices.Contains(s.AgentNames(), name) }

// valueOf returns what credit.drop_by compares of a rollout, or nil if it has no reward.
func (f *filter) valueOf(s rollout.State) *float64 {
	reward, scored := s.Reward()
	if !scored {
		return nil
	}
	if named := valuesOf(s.Parts, reward)[f.name]; f.name != "" && named != nil {
		return named
	}
	return &reward
}
