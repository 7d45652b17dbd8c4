// Package heapgoal decides how far the heap grows between two garbage collections.
//
// Go lets the heap double. A small job then collects many times a second, and a large one holds as much
// garbage as rollouts. Most of a large heap is ids and text, which the collector need not read.
package heapgoal

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

const (
	// minGrowth is how far the heap may always grow.
	minGrowth = 64 << 20
	// readerGrowth takes its place in a reader.
	readerGrowth = 24 << 20
	// extraGrowth is how far it may grow if that saves collections with many pointers to follow.
	extraGrowth = 80 << 20
	// modestHeap is the size up to which such a heap may grow further than that.
	modestHeap = 320 << 20
	// maxPercent protects a heap that grows fast, because the goal is set some time after a collection.
	maxPercent = 400
)

// Start sets the goal after each collection from now on, unless the user has set GOGC or GOMEMLIMIT.
func Start() { rule(goal).start() }

// StartReader is [Start] for a process that only reads runs. It keeps little and nobody's GPUs wait for it, so the
// room of a job would be most of its memory.
func StartReader() { rule(readerGoal).start() }

// rule returns the size of the heap at the end of the next collection.
type rule func(live, scanned uint64) uint64

func (r rule) start() {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		r.adjust(0)
	}
}

// adjust sets the next goal. peak is the highest sum of goal and overhead so far.
func (r rule) adjust(peak uint64) {
	live := size("/gc/heap/live")
	stacks := size("/gc/scan/stack")
	runtimeBytes := overhead()
	gaps := size("/memory/classes/heap/unused")
	objects := besideGaps(r(live, size("/gc/scan/total")), live, gaps)
	peak = max(peak, objects+runtimeBytes) // to stay below an earlier peak would only cost time
	debug.SetGCPercent(int(min(maxPercent, 100*(peak+gaps-runtimeBytes-live)/max(1, live+stacks))))
	// Rows do not fit into the gaps that turns leave. At this limit, Go returns free pages to the system.
	debug.SetMemoryLimit(int64(peak + peak/16))
	runtime.AddCleanup(new(*byte), r.adjust, peak) // the next collection frees it
}

// goal returns the size of the heap at the end of the next collection. The time of one grows with the
// bytes that it scans.
func goal(live, scanned uint64) uint64 {
	extra := max(live+extraGrowth, modestHeap) - live
	return live + max(minGrowth, min(extra, 3*scanned), live/4, scanned/2)
}

func readerGoal(live, _ uint64) uint64 { return live + max(readerGrowth, live/4) }

// besideGaps lowers a goal by the gaps between objects, which the overhead counts already. New turns fill most of
// them. Rows do not, so half of the growth always remains.
func besideGaps(goal, live, gaps uint64) uint64 {
	return goal - min(gaps, (goal-live)/2)
}

// overhead returns the bytes that the runtime uses beside objects and free pages.
func overhead() uint64 {
	read := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(read)
	return read[0].Value.Uint64() - read[1].Value.Uint64() - read[2].Value.Uint64() - read[3].Value.Uint64()
}

// size returns a metric of the runtime, in bytes.
func size(name string) uint64 {
	read := []metrics.Sample{{Name: name + ":bytes"}}
	metrics.Read(read)
	return read[0].Value.Uint64()
}
