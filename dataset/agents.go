package dataset

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/rollout"
)

// AgentCredit has the advantages and weights that one agent's turns get on an edge of a tree. Its fields mean the same
// as in [Checkpoint].
type AgentCredit struct {
	Advantages []float64
	Weight     float64
	Weights    []float64
	LeftOut    string
}

// weightOf returns the training weight of the turn with this index on the edge.
func (c AgentCredit) weightOf(turn int) float64 {
	if c.Weights != nil {
		return c.Weights[turn]
	}
	return c.Weight
}

func (c AgentCredit) masks(turn int) bool { return c.Weights != nil && c.Weights[turn] == 0 }

// RolloutReward returns the reward of the whole rollout. It equals the row's Reward, unless the rollout's agents have
// rewards of their own.
func (s *Sample) RolloutReward() *float64 {
	if s.Info.AgentRewards != nil {
		return s.Info.RolloutReward
	}
	return s.Reward
}

// creditOf returns the advantages and weights of an edge that apply to a turn. If agents are scored separately, they
// belong to the turn's agent.
func (c Checkpoint) creditOf(t *rollout.Turn) AgentCredit {
	if c.Agents != nil {
		return c.Agents[t.AgentName()]
	}
	return AgentCredit{Advantages: c.Advantages, Weight: c.Weight, Weights: c.Weights}
}

// hasSeveralNames reports whether the turns of a tree come from agents with different names. It looks at the whole
// tree, because one rollout of a game can end after the first move.
func hasSeveralNames(edges [][]*rollout.Turn) bool {
	first := ""
	for _, turns := range edges {
		for _, t := range turns {
			name := t.AgentName()
			if first == "" {
				first = name
			} else if name != "" && name != first {
				return true
			}
		}
	}
	return false
}

// scoredState returns the final state of the rollout, with the rewards that belong in the training sequence of a
// region. If agents are scored separately, these are the rewards of the region's agent.
func (r *rolloutRows) scoredState(region rollout.Region) rollout.State {
	if r.end.Agents == nil {
		return r.end.State
	}
	return r.end.State.ScoredAs(region.Turns[0].AgentName())
}

// nameAgent writes into a row the name of the agent whose turns it has, and the rewards of all agents of its rollout.
func (r *rolloutRows) nameAgent(s *Sample, region rollout.Region) {
	name := strings.ToValidUTF8(region.Turns[0].AgentName(), "\uFFFD")
	if r.severalNames || r.end.Agents != nil {
		s.Info.Agent = name
	}
	if r.end.Agents == nil {
		return
	}
	// Rows are compared by the name of their agent, so the main agent's rows get a name too.
	s.Agent = name
	s.Info.RolloutReward = scored(r.end.State).reward
	s.Info.AgentRewards = map[string]*float64{}
	for t := range r.end.State.Turns() {
		other := strings.ToValidUTF8(t.AgentName(), "\uFFFD")
		if _, known := s.Info.AgentRewards[other]; !known {
			s.Info.AgentRewards[other] = scored(r.end.State.ScoredAs(t.AgentName())).reward
		}
	}
}

// sameNumber reports whether two numbers are equal, or both missing.
func sameNumber(x, y *float64) bool { return (x == nil) == (y == nil) && (x == nil || *x == *y) }

// scoresAgree reports whether a row's rewards match what the first row of its rollout says about them.
func scoresAgree(s, first *Sample) bool {
	if first.Info.AgentRewards == nil {
		return s.Info.AgentRewards == nil && equalScores(s, first)
	}
	own, listed := first.Info.AgentRewards[s.Agent]
	return listed && sameNumber(own, s.Reward) && sameNumber(s.RolloutReward(), first.RolloutReward()) &&
		maps.EqualFunc(s.Info.AgentRewards, first.Info.AgentRewards, sameNumber)
}

// writeRewards prints the rewards of a rollout for a person. rows are all training sequences of the rollout.
func writeRewards(b *strings.Builder, rows []*Sample) {
	first := rows[0]
	if first.Info.AgentRewards == nil {
		writeReward(b, "  ", first)
		return
	}
	fmt.Fprintf(b, "  reward %s\n", number(first.RolloutReward()))
	for i, s := range rows {
		if !slices.ContainsFunc(rows[:i], func(earlier *Sample) bool { return earlier.Agent == s.Agent }) {
			fmt.Fprintf(b, "  agent %q\n", s.Agent)
			writeReward(b, "    ", s)
		}
	}
}

func writeReward(b *strings.Builder, indent string, s *Sample) {
	fmt.Fprintf(b, "%sreward %s = outcome %s + turns %s; return %s\n",
		indent, number(s.Reward), number(s.RewardOutcome), number(s.RewardStep), number(s.Return))
	for _, r := range s.Info.Rewards {
		fmt.Fprintf(b, "%s%s\n", indent, r.text())
	}
}
