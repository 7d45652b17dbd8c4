package tally

import "focus/rollout"

// SubAgents counts the sub-agents of a search. The sub-agents of a rollout are counted with its turns.
func (c *Counters) SubAgents(stops []rollout.StopReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.countSubAgents(stops)
}

func (e *Ends) countSubAgents(stops []rollout.StopReason) {
	for _, stop := range stops {
		count(&e.SubAgents, stop, 1)
	}
}

// SubAgentCount returns the number of sub-agents that have ended.
func (e Ends) SubAgentCount() (all int) {
	for _, n := range e.SubAgents {
		all += n
	}
	return all
}
