package throttle

import "context"

// Queue counts the caller as one that waits for a part of the host, such as a Python worker, until it calls leave.
// More rollouts at once would only make that queue longer.
func Queue(ctx context.Context) (leave func()) {
	t := scopeOf(ctx).throttle
	if t == nil {
		return func() {}
	}
	t.queued.Add(1)
	return t.leaveQueue
}

// Queued returns how many callers of [Queue] wait.
func Queued(ctx context.Context) int {
	t := scopeOf(ctx).throttle
	if t == nil {
		return 0
	}
	return int(t.queued.Load())
}
