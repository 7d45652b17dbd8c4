package pausetime

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Timer is a [time.AfterFunc] that stands still during pauses.
type Timer struct {
	watch Stopwatch
	limit time.Duration
	f     func()

	mu      sync.Mutex
	timer   *time.Timer
	stopped bool
	// serving counts the calls of [Timer.Serving] that have not ended. servedPause is how much of the pauses has passed during
	// such calls, up to the last change of serving. pausedAtChange is the stopwatch's time of pauses at that change.
	serving                     int
	servedPause, pausedAtChange time.Duration
}

// AfterFunc calls f in its own goroutine when limit has passed, without the pauses that total adds up. After a pause,
// the call can be late by a hundredth of limit.
func AfterFunc(total func() time.Duration, limit time.Duration, f func()) *Timer {
	t := &Timer{watch: Start(total), limit: limit, f: f}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(limit, t.check)
	return t
}

// Stop prevents the call, if it has not begun.
func (t *Timer) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	t.timer.Stop()
}

func (t *Timer) check() {
	if t.isDue() {
		t.f()
	}
}

// isDue reports whether the limit has passed. If not, it sets the time of the next check.
func (t *Timer) isDue() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return false
	}
	t.countServedPause()
	left := t.limit - t.watch.Elapsed() - t.servedPause
	if left > 0 {
		t.timer.Reset(max(left, t.limit/100))
	}
	return left <= 0
}

// countServedPause brings servedPause up to date. The caller holds t.mu.
func (t *Timer) countServedPause() {
	paused := t.watch.Paused()
	if t.serving > 0 {
		t.servedPause += paused - t.pausedAtChange
	}
	t.pausedAtChange = paused
}

func (t *Timer) addServing(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.countServedPause()
	t.serving += n
}

// Serving calls serve, which works on a request and does not wait for a pause. The timer runs during the call, also if
// a pause begins.
func (t *Timer) Serving(serve func() error) error {
	t.addServing(1)
	defer t.addServing(-1)
	return serve()
}

// WithTimeout is like [context.WithTimeout], but the pauses that total adds up do not count. It also returns its timer.
func WithTimeout(ctx context.Context, total func() time.Duration, limit time.Duration) (context.Context, *Timer, context.CancelFunc) {
	ending, cancel := context.WithCancelCause(ctx)
	t := AfterFunc(total, limit, func() { cancel(context.DeadlineExceeded) })
	return timeoutContext{ctx, ending}, t, func() {
		t.Stop()
		cancel(nil)
	}
}

// timeoutContext ends with [context.DeadlineExceeded], although its deadline is not known in advance. Its values do not
// come from ending, because package context would find ending among them, and give its error to derived contexts.
type timeoutContext struct {
	context.Context
	ending context.Context
}

func (c timeoutContext) Done() <-chan struct{} { return c.ending.Done() }

func (c timeoutContext) Err() error {
	if errors.Is(context.Cause(c.ending), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return c.ending.Err()
}
