package sandbox

import (
	"math"
	"math/rand/v2"
	"runtime"
)

// takeCores chooses the cores for a command, and returns the index of the first. It chooses for each command, because
// most sandboxes wait for their model. With fixed cores, two could compile on the same one while others are idle.
func (b *Box) takeCores() int {
	h := b.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if b.commands == 0 && b.spec.CPUs > 0 {
		load := h.coreLoad(runtime.NumCPU())
		// Other jobs share the machine, so the search must not begin at the same core in each.
		b.firstCore = leastLoaded(load, b.cores(len(load)), rand.N(len(load)))
	}
	b.commands++
	return b.firstCore
}

// coreLoad returns for each core of a machine how many sandboxes run a command on it. The caller holds the lock.
func (h *Host) coreLoad(machine int) []int {
	load := make([]int, machine)
	for b := range h.boxes {
		if b.commands == 0 {
			continue
		}
		for i := range b.cores(machine) {
			load[(b.firstCore+i)%machine]++
		}
	}
	return load
}

// releaseCores ends what takeCores began.
func (b *Box) releaseCores() {
	b.host.mu.Lock()
	defer b.host.mu.Unlock()
	b.commands--
}

// cores returns how many cores the sandbox sees on a machine with this many.
func (b *Box) cores(machine int) int { return int(min(math.Ceil(b.spec.CPUs), float64(machine))) }

// leastLoaded returns the first of the n cores in a row that have the least load. After the last core comes core 0.
// Of equal rows, it takes the first from start on.
func leastLoaded(load []int, n, start int) (first int) {
	least := math.MaxInt
	for offset := range load {
		sum := 0
		for i := range n {
			sum += load[(start+offset+i)%len(load)]
		}
		if sum < least {
			least = sum
			first = (start + offset) % len(load)
		}
	}
	return first
}
