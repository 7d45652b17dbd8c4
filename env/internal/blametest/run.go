package blametest

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"focus/internal/fault/blame"
)

const (
	// shortLimit is the time limit of a call in the test cases that wait until a limit is reached.
	shortLimit = time.Second
	// longLimit is the time limit of a call in all other test cases. No busy machine reaches it.
	longLimit = time.Hour
)

// together calls f so many times at once that waiting in their queue takes longer than the time limit.
func together(f func()) {
	var all sync.WaitGroup
	for range 3 * shortLimit / (2 * hold) {
		all.Go(f)
	}
	all.Wait()
}

// run runs one test case on a new environment or reward, in the context of a job that does not wait for a server that
// is down.
func (k Kind[T]) run(t *testing.T, name string, limit time.Duration, check func(ctx context.Context, t *testing.T, made T, stop func())) {
	test := func(t *testing.T) {
		made, stop := k.New(t, limit)
		check(blame.WithOutageWait(t.Context(), &blame.OutageWait{}), t, made, stop)
	}
	if k.InMemory {
		t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
		return
	}
	t.Run(name, test)
}
