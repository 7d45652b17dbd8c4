package python

import (
	"focus/env/reward"
	"focus/rollout"
)

// agentsOf returns the messages of each agent of a program, as the reward function gets them. The result is nil if no
// program has played the rollout, and empty if the function does not read them.
func (s *scorer) agentsOf(one reward.Sample) map[string][]rollout.Message {
	if one.Agents != nil && !s.ReadsAgents {
		return map[string][]rollout.Message{}
	}
	return one.Agents
}

// AgentScores returns the scores that the function has given to its agents, or nil. Call it after Wait.
func (p *Playing) AgentScores() rollout.AgentScores { return p.returned.Agents }
