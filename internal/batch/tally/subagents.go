package tally

import "focus/rollout"

// SubAgents counts the sub-agents of a search. The sub-agents of a rollout are counted with its turns.
func (c *Counters) SubAgents(stops []rollout.StopReason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.countSubAgents(stops)
}

func (t *Tally) countSubAgents(stops []rollout.StopReason) {
	for _, stop := range stops {
		count(&t.SubAgents, stop, 1)
	}
}

// SubAgentCount returns the number of sub-agents that have ended.
func (t Tally) SubAgentCount() (all int) {
	for _, n := range t.SubAgents {
		all += n
	}
	return all
}
