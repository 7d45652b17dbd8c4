// Package firstgc puts off the first garbage collection until the packages of the program are initialized.
//
// Go first collects below 4 MB, and the dependencies alone allocate about that much. Only an init function runs early
// enough to prevent it. This one is among the first as long as it imports only the standard library.
package firstgc

import (
	"os"
	"runtime"
	"runtime/debug"
)

// percent makes the first goal 12 MB.
const percent = 300

var restore runtime.Cleanup

func init() {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	usual := debug.SetGCPercent(percent)
	// A process such as the supervisor of a child does its work in another init function, and never reaches main.
	// It gets the usual setting back after its first collection.
	restore = runtime.AddCleanup(new(*byte), func(usual int) { debug.SetGCPercent(usual) }, usual)
}

// HandOver leaves the collector's settings to the caller. This package does not change them again.
func HandOver() { restore.Stop() }
