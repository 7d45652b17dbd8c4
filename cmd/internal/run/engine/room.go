package engine

import (
	"cmp"

	"focus/cmd/internal/run/tally"
	"focus/internal/concurrency"
	"focus/internal/sandbox"
)

// Weight says what a rollout has on this machine beside its tokens.
type Weight int

const (
	// Light has nothing more.
	Light Weight = iota
	// InPython has an object or a function in a Python worker.
	InPython
	// OwnProcesses has a command or a sandbox.
	OwnProcesses
)

// mostWithProcesses stays well below the 10,000 threads at which Go ends a program. Each process that is waited
// for takes one.
const mostWithProcesses = 4096

// leastBytes returns the memory that is assumed for a rollout until the rollouts have shown that they take more.
func (w Weight) leastBytes() int64 {
	return [...]int64{Light: 1 << 20, InPython: 2 << 20, OwnProcesses: 8 << 20}[w]
}

// room estimates how many rollouts fit on the machine. They may take half of what the job could get, because
// a rollout takes more as it goes on, and others need the machine too.
type room struct {
	weight                   Weight
	memory, processes, files cost
	// busiest is the most rollouts that a reading has seen, and at least the number that play without growth.
	busiest int
	// reserve is the memory that must stay free: an eighth of what was free at the first reading.
	reserve int64

	// fits is the estimate, and short the resource that sets it, if any.
	fits  int
	short tally.Resource
}

// cost follows what the rollouts take of one resource.
type cost struct {
	// idle is what the job used at the first reading, and peak the most that it has used beyond that.
	idle, peak int64
	begun      bool
}

// fitting takes a reading, and returns how many rollouts fit into half of the resource. Each takes at least least.
func (c *cost) fitting(a sandbox.Amount, busiest int, least int64) int {
	if !c.begun {
		c.begun = true
		c.idle = a.Used
	}
	taken := max(0, a.Used-c.idle)
	c.peak = max(c.peak, taken)
	// Both peaks count. A heap does not shrink when most rollouts have ended, and the last ones are not that large.
	each := max(float64(least), float64(c.peak)/float64(max(1, busiest)))
	return int(min((float64(taken)+float64(a.Free))/2/each, concurrency.Most))
}

// measure takes a reading with this many rollouts in flight. The first one is that of a job without any.
func (r *room) measure(u sandbox.Usage, inFlight int) {
	r.reserve = cmp.Or(r.reserve, u.Memory.Free/8)
	r.busiest = max(r.busiest, inFlight)
	r.fits = concurrency.Most
	r.short = ""
	r.lower(r.memory.fitting(u.Memory, r.busiest, r.weight.leastBytes()), tally.Memory)
	if r.weight == Light {
		return // the policy keeps its connections within the limit of open files
	}
	r.lower(r.files.fitting(u.Files, r.busiest, 1), tally.OpenFiles)
	if r.weight == OwnProcesses {
		r.lower(r.processes.fitting(u.Processes, r.busiest, 1), tally.Processes)
		r.lower(mostWithProcesses, "")
	}
	// What a few rollouts take says little about many, so their number at most doubles until the next reading.
	r.lower(2*r.busiest, "")
	if u.Memory.Free < r.reserve {
		r.lower(0, tally.Memory)
	}
}

// guess sets the estimate for a machine that cannot be read. There, only light rollouts are safe.
func (r *room) guess() {
	r.fits = 0
	if r.weight == Light {
		r.fits = concurrency.Most
	}
}

// lower lowers the estimate to n, unless it is lower already.
func (r *room) lower(n int, short tally.Resource) {
	if n < r.fits {
		r.fits = n
		r.short = short
	}
}
