package slowtest

import (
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
// Call it from the test's goroutine. In a bubble of testing/synctest, use synctest.Wait.
func WaitUntil(t testing.TB, what string, done func() bool) {
	t.Helper()
	for pause := time.Millisecond; !done(); pause = min(2*pause, longestPause) {
		if nearDeadline(t) {
			t.Fatalf("the time of the tests ran out while this one waited until %s", what)
		}
		time.Sleep(pause)
	}
}

func nearDeadline(t testing.TB) bool {
	test, ok := t.(interface{ Deadline() (time.Time, bool) })
	if !ok {
		return false // a benchmark
	}
	deadline, ok := test.Deadline()
	return ok && time.Until(deadline) < timeToReport
}
