package tally

import "focus/search"

// Spread counts what the pilot and until_spread did with the group.
func (c *Counters) Spread(r search.SpreadResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.Stopped {
		c.t.PilotStopped++
	}
	if r.Extended {
		c.t.Extended++
	}
	if r.Found {
		c.t.ExtendedToSpread++
	}
}
