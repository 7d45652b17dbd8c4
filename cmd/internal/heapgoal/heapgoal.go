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
	// leastRoom is how far the heap may always grow.
	leastRoom = 64 << 20
	// mostPercent protects a heap that grows fast, because the goal is set some time after a collection.
	mostPercent = 400
)

// Start sets the goal after each collection from now on, unless the user has set GOGC.
func Start() {
	if os.Getenv("GOGC") == "" {
		adjust(0)
	}
}

// adjust sets the next goal. highest is the highest goal so far.
func adjust(highest uint64) {
	read := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/total:bytes"}}
	metrics.Read(read)
	live, stacks, scanned := read[0].Value.Uint64(), read[1].Value.Uint64(), read[2].Value.Uint64()
	highest = max(highest, goal(live, scanned)) // to stay below an earlier peak would only cost time
	debug.SetGCPercent(int(min(mostPercent, 100*(highest-live)/max(1, live+stacks))))
	runtime.AddCleanup(new(*byte), adjust, highest) // the next collection frees it
}

// goal returns the size of the heap at the end of the next collection. The time of one grows with the
// bytes that it scans.
func goal(live, scanned uint64) uint64 { return live + max(leastRoom, live/4, scanned/2) }
