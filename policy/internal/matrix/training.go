package main

import (
	"slices"
	"time"
)

// A simulated training first takes warmSteps steps that are not measured, and then measuredSteps that are.
const warmSteps, measuredSteps = 3, 6

// trainer is a simulated trainer that takes batches as `focus serve` gives them. Each of its updates empties the KV
// caches.
type trainer struct {
	*world
	// open has the groups that no batch has taken, the oldest first.
	open []pending
	// started counts the groups that have been started.
	started int
}

// pending is a group that no batch has taken yet, with the number of weight updates before its start.
type pending struct {
	*task
	version int
}

func (w *world) playTraining() result {
	t := &trainer{world: w}
	for range warmSteps {
		t.step()
	}
	return w.measure(func() {
		for range measuredSteps {
			t.step()
		}
	})
}

// step waits for a batch, trains on it and updates the weights.
func (t *trainer) step() {
	size := t.batchSize()
	for ; t.started < (t.updates+t.staleness+1)*size; t.started++ {
		t.open = append(t.open, pending{t.start(t.started, 0), t.updates})
	}
	t.awaited = size
	for !t.take(size) {
		t.pass(time.Second)
	}
	t.awaited = 0
	t.pass(time.Duration(t.train) * time.Second)
	for _, e := range t.engines {
		e.Flush()
	}
	t.updates++
	t.client.updated()
}

func (t *trainer) pass(d time.Duration) {
	passed := false
	t.clock.after(d, func() { passed = true })
	t.clock.runUntil(func() bool { return passed })
}

// take removes a batch of the oldest groups that have ended, and reports whether a batch was ready.
func (t *trainer) take(size int) bool {
	missing := size
	rest := slices.DeleteFunc(slices.Clone(t.open), func(g pending) bool {
		taken := g.open == 0 && missing > 0
		if taken {
			missing--
		}
		return taken
	})
	if missing > 0 {
		return false
	}
	for place, g := range rest {
		// Hold the batch back if an unfinished group would be too stale for the later batch that it would then fall
		// into.
		if t.updates+1+place/size > g.version+t.staleness {
			return false
		}
	}
	t.open = rest
	return true
}
