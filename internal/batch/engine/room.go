package engine

import (
	"cmp"

	"focus/internal/host/concurrency"
	"focus/internal/host/hostlimit"
)

// Weight says what a rollout needs on this machine beside its tokens: nothing, a Python worker, or
// processes of its own.
type Weight int

const (
	// Light is a rollout that needs only memory for its tokens.
	Light Weight = iota
	// InPython is a rollout that has an object or a function in a Python worker.
	InPython
	// OwnProcesses is a rollout that runs a command or has a sandbox.
	OwnProcesses
)

// maxWithProcesses is the maximum number of concurrent rollouts that have their own processes. Waiting for a process
// takes a thread, and Go ends a program at 10,000 threads.
const maxWithProcesses = 4096

// leastBytes returns the memory that is assumed for a rollout until the rollouts have shown that they take more.
func (w Weight) leastBytes() int64 {
	return [...]int64{Light: 1 << 20, InPython: 2 << 20, OwnProcesses: 8 << 20}[w]
}

// room estimates how many rollouts fit on the machine. They may take half of the resources that the job could get,
// because a rollout takes more as it goes on, and other programs need the machine too.
type room struct {
	weight                   Weight
	memory, processes, files resourceUse
	// busiest is the highest number of rollouts in flight at any measurement, and at least the initial concurrency.
	busiest int
	// reserve is the memory that must stay free: an eighth of what was free at the first measurement.
	reserve int64

	// fits is the estimated number of rollouts that fit on the machine. short is the resource that limits it, if any.
	fits  int
	short concurrency.Resource
}

// resourceUse tracks how much of one resource of the machine, such as memory, the rollouts use.
type resourceUse struct {
	// idle is what the job used before its first rollout. peak is the most that it has used beyond that.
	idle, peak int64
	begun      bool
}

// fitting records a measurement of a resource, and returns how many rollouts fit into half of it. least is the smallest
// amount that one rollout is assumed to use.
func (c *resourceUse) fitting(a hostlimit.Amount, busiest int, least int64) int {
	if !c.begun {
		c.begun = true
		c.idle = a.Used
	}
	taken := max(0, a.Used-c.idle)
	c.peak = max(c.peak, taken)
	// The use of one rollout is the peak of the use divided by the peak of rollouts. A heap does not shrink when most
	// rollouts have ended, so the current figures would make the last ones look too large.
	each := max(float64(least), float64(c.peak)/float64(max(1, busiest)))
	return int(min((float64(taken)+float64(a.Free))/2/each, concurrency.Most))
}

// measure updates the estimate of how many rollouts fit, from a measurement with inFlight rollouts. The first
// measurement must be made before any rollout starts.
func (r *room) measure(u hostlimit.Usage, inFlight int) {
	r.reserve = cmp.Or(r.reserve, u.Memory.Free/8)
	r.busiest = max(r.busiest, inFlight)
	r.fits = concurrency.Most
	r.short = ""
	r.lower(r.memory.fitting(u.Memory, r.busiest, r.weight.leastBytes()), concurrency.Memory)
	if r.weight == Light {
		// Light rollouts are limited only by memory, because the policy keeps its connections within the
		// limit of open files.
		return
	}
	r.lower(r.files.fitting(u.Files, r.busiest, 1), concurrency.OpenFiles)
	if r.weight == OwnProcesses {
		r.lower(r.processes.fitting(u.Processes, r.busiest, 1), concurrency.Processes)
		r.lower(maxWithProcesses, "")
	}
	// What a few rollouts take says little about many, so their number at most doubles until the next measurement.
	r.lower(2*r.busiest, "")
	if u.Memory.Free < r.reserve {
		r.lower(0, concurrency.Memory)
	}
}

// guess sets how many rollouts fit on a machine whose resources cannot be measured. Only light rollouts
// may grow in number there.
func (r *room) guess() {
	r.fits = 0
	if r.weight == Light {
		r.fits = concurrency.Most
	}
}

// lower limits the number of rollouts that fit to n, and records the resource that is short. A lower estimate stays.
func (r *room) lower(n int, short concurrency.Resource) {
	if n < r.fits {
		r.fits = n
		r.short = short
	}
}
