package slowtest

import (
	"context"
	"testing"
	"time"
)

const (
	longestPause = 50 * time.Millisecond
	// timeToReport is left before the deadline, so that the test can say what it waited for and clean up.
	timeToReport = 15 * time.Second
)

// WaitUntil asks done until it says true. It has no time limit of its own, because a busy machine would exceed any.
// It fails the test shortly before the deadline of `go test -timeout`. what completes "waited until".
// The test must outlive the goroutine that calls it. In a bubble of testing/synctest, use synctest.Wait.
func WaitUntil(t testing.TB, what string, done func() bool) {
	t.Helper()
	end, limited := endOfWaits(t)
	for pause := time.Millisecond; !done(); pause = min(2*pause, longestPause) {
		if limited && time.Now().After(end) {
			t.Fatalf("the time of the tests ran out while this one waited until %s", what)
		}
		time.Sleep(pause)
	}
}

// Context ends with the test, or when [WaitUntil] would give up. Give it to a program that the test starts:
// the panic of `go test -timeout` would leave one that hangs running, and show nothing of its output.
func Context(t testing.TB) context.Context {
	end, limited := endOfWaits(t)
	if !limited {
		return t.Context()
	}
	ctx, cancel := context.WithDeadline(t.Context(), end)
	t.Cleanup(cancel)
	return ctx
}

func endOfWaits(t testing.TB) (end time.Time, limited bool) {
	test, ok := t.(interface{ Deadline() (time.Time, bool) })
	if !ok {
		return time.Time{}, false // a benchmark
	}
	deadline, limited := test.Deadline()
	return deadline.Add(-timeToReport), limited
}
