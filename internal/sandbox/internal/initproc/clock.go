package initproc

import "time"

// tick is the time between two looks at the processes.
const tick = 100 * time.Millisecond

// sample is what the processes of a sandbox have done between two looks.
type sample struct {
	wall, cpu time.Duration
	// runnable counts the threads that run or wait for a CPU at the second look.
	runnable int
	// idle says that focus waits for the command, and no thread runs or waits for a CPU or the disk.
	idle bool
}

// timeOn returns how long the sample would have taken on an idle machine with this many cores.
func (s sample) timeOn(cores float64) time.Duration {
	// A thread that waits for a CPU here would have had one there. So one busy thread counts with its CPU time,
	// and four on four cores with a quarter of theirs, however slowly this host lets them run.
	atOnce := max(1, float64(s.runnable))
	if s.wall > 0 {
		// Threads that have ended since the first look are not counted, but their CPU time shows that they ran at once.
		atOnce = max(atOnce, float64(s.cpu)/float64(s.wall))
	}
	computing := time.Duration(float64(s.cpu) / min(atOnce, cores))
	if !s.idle {
		return computing
	}
	// Nothing wants a CPU, as in `sleep 100` or a deadlock, so the wall clock counts. A gap of more than
	// two ticks means that the init process has waited for a CPU, which is not the model's time.
	return max(computing, min(s.wall, 2*tick))
}
