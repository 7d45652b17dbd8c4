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
	// The heap grows by leastPercent of what is in use, or by leastBytes if that is more.
	leastPercent = 50
	leastBytes   = 64 << 20
	// mostPercent protects a heap that grows fast, because the goal is set some time after a collection.
	mostPercent = 400
)

// Start sets the goal after each collection from now on, unless the user has set GOGC.
func Start() {
	if os.Getenv("GOGC") == "" {
		adjust(struct{}{})
	}
}

func adjust(struct{}) {
	used := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	metrics.Read(used)
	debug.SetGCPercent(percent(used[0].Value.Uint64() + used[1].Value.Uint64()))
	runtime.AddCleanup(new(*byte), adjust, struct{}{}) // the next collection frees it
}

func percent(used uint64) int {
	return int(min(mostPercent, max(leastPercent, 100*leastBytes/max(used, 1))))
}
