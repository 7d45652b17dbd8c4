package python

import (
	"focus/env/reward"
	"focus/rollout"
)

// agentsOf returns what the worker gets of the agents of a program. It is nil if no program has played, and empty
// if the function does not read them.
func (s *scorer) agentsOf(one reward.Sample) map[string][]rollout.Message {
	if one.Agents != nil && !s.ReadsAgents {
		return map[string][]rollout.Message{}
	}
	return one.Agents
}

// AgentScores returns the scores that the function has given to its agents, or nil. Call it after Wait.
func (p *Playing) AgentScores() rollout.AgentScores { return p.returned.Agents }
