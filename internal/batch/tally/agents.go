package tally

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/fault/suggest"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// maxAgents keeps a program that makes new names in each rollout from filling the summary.
const maxAgents = 64

// AgentCount has the rewards of one agent of a program.
type AgentCount struct {
	Scored int     `json:"scored"`
	Sum    float64 `json:"sum"`
	// Unmatched counts the rollouts in which this name is [scoring.UnmatchedAgents].
	Unmatched int `json:"unmatched,omitempty"`
}

func (s *Scores) agent(name string, c AgentCount) {
	o, known := s.Agents[name]
	if !known && len(s.Agents) >= maxAgents {
		return
	}
	if s.Agents == nil {
		s.Agents = map[string]AgentCount{}
	}
	s.Agents[name] = AgentCount{Scored: o.Scored + c.Scored, Sum: o.Sum + c.Sum, Unmatched: o.Unmatched + c.Unmatched}
}

// countAgents counts the rewards of the agents of a rollout. One that has only a common reward counts for each
// of them, as it does in their advantages, if the program has several.
func (s *Scores) countAgents(end rollout.State) {
	names := end.AgentNames()
	if !end.HasAgentScores() && len(names) < 2 {
		return
	}
	for _, name := range names {
		if reward, scored := end.ScoredAs(name).Reward(); scored {
			s.agent(name, AgentCount{Scored: 1, Sum: reward})
		}
	}
	var unmatched []string
	for _, p := range end.Parts {
		unmatched = append(unmatched, scoring.UnmatchedAgents(end, p.Agents)...)
	}
	if !end.Judged() && end.Settled != nil {
		unmatched = scoring.UnmatchedAgents(end, end.Settled.Agents)
	}
	for _, name := range unmatched {
		s.agent(name, AgentCount{Unmatched: 1})
	}
}

// UnmatchedAgent warns of a score whose name no agent has had so far. It is empty if there is none.
func (s Scores) UnmatchedAgent() string {
	unmatched, named := s.agentNames()
	if unmatched == nil {
		return ""
	}
	return fmt.Sprintf("a reward scores the agents %q, which have taken no turn. The program has %q, and those that `agents` does not list get the score of the rollout. "+
		"An agent is named by its header X-Focus-Agent, or else by its model name", unmatched, named)
}

// MisnamedAgent is [Scores.UnmatchedAgent] if the name is known to be wrong. Otherwise it is empty, because a game can end
// before an agent's first turn.
func (s Scores) MisnamedAgent() string {
	unmatched, named := s.agentNames()
	isMisspelt := func(name string) bool {
		// Short names and numbered ones, such as x and o or agent1 and agent2, are close without being a slip.
		isWord := len(name) > 4 && !strings.ContainsAny(name, "0123456789_- ")
		return slices.ContainsFunc(named, func(other string) bool {
			return strings.EqualFold(name, other) || isWord && suggest.IsSlip(name, other)
		})
	}
	// A program that has not named its agents has one name for all of them.
	if slices.ContainsFunc(unmatched, isMisspelt) || len(named) == 1 && len(unmatched) > 1 {
		return s.UnmatchedAgent() + ". Use the same names in both"
	}
	return ""
}

// agentNames returns the sorted names that only a reward has used, and those of the agents that have taken a turn.
func (s Scores) agentNames() (unmatched, named []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Agents)) {
		if s.Agents[name].Scored > 0 {
			named = append(named, name)
		} else {
			unmatched = append(unmatched, name)
		}
	}
	return unmatched, named
}

// MainAdvice says how to make the main conversation certain.
const MainAdvice = "Name each agent with the header X-Focus-Agent or with its model name, and set player.main to the one that gives the answer. After a vote, let the reward read `output`"
