package gateway

import (
	"fmt"
	"maps"
	"sync"

	"focus/internal/batch/tally"
)

// maxCounts bounds the counts of a rollout. Once it has so many keys, a program can add no further name to them.
const maxCounts = 64

// counter holds the numbers of one session that become [rollout.State.Counts]. It is safe for concurrent use.
type counter struct {
	mu     sync.Mutex
	counts map[string]int
}

func newCounter() *counter { return &counter{counts: map[string]int{}} }

// add counts one event.
func (c *counter) add(key tally.Count) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key.Add(c.counts, 1)
}

// mark sets a number to 1. The summary of a run then counts the rollouts with the event, and not the events.
func (c *counter) mark(key tally.Count) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key.Set(c.counts, 1)
}

// markIgnored records that these fields of a request have had no effect.
func (c *counter) markIgnored(fields []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range fields {
		if len(c.counts) < maxCounts {
			tally.GroupIgnored.Of(fmt.Sprintf("%.40s", name)).Set(c.counts, 1)
		}
	}
}

// addRefused counts a request that was refused because of the field or route with this name.
func (c *counter) addRefused(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := tally.GroupRefused.Of(fmt.Sprintf("%.40s", name))
	if len(c.counts) < maxCounts || key.In(c.counts) > 0 {
		key.Add(c.counts, 1)
	}
}

// reset removes all numbers.
func (c *counter) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.counts)
}

// snapshot returns a copy of the numbers.
func (c *counter) snapshot() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}
