package contexts

import (
	"runtime"
	"strings"
)

// This file guesses the order of a question that names none, from the stack of its caller. Programs for release 0.7.0
// rely on that for their prompts and seeds. No other code may.

// orderOf returns the order that a question names. Otherwise it is in order only in the goroutine of the agent.
func orderOf(q *Question) Order {
	switch {
	case q.Order != 0:
		return q.Order
	case isAgentsGoroutine():
		return InOrder
	}
	return Parallel
}

// isAgentsGoroutine reports whether the caller runs in the goroutine in which the agent has called the manager. Nothing
// but the stack tells: a goroutine gets the same Compaction and the same context.
func isAgentsGoroutine() bool {
	var counters [64]uintptr
	var step string
	// The frame 0 is that of Callers, and the frame 1 is that of this function.
	for skip := 1; ; skip += len(counters) {
		n := runtime.Callers(skip, counters[:])
		frames := runtime.CallersFrames(counters[:n])
		for more := n > 0; more; {
			var frame runtime.Frame
			frame, more = frames.Next()
			if step == "" {
				step = agentsStep(frame.Function)
			}
			if strings.HasPrefix(frame.Function, step) {
				return true
			}
		}
		if n < len(counters) {
			return false
		}
	}
}

// agentsStep returns the prefix of the functions from which the agent calls a manager, as a stack shows them. It takes
// the path of the module from the name of a function of this package.
func agentsStep(ownFunction string) string {
	module := ownFunction[:strings.LastIndex(ownFunction, "/")]
	return module + "/agent.(*step)."
}
