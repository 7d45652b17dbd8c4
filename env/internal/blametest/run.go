package blametest

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"focus/internal/blame"
)

const (
	// shortLimit is the time limit of a call in the cases that have to wait for it.
	shortLimit = time.Second
	// longLimit is that of all other cases. No busy machine reaches it.
	longLimit = time.Hour
)

// together makes so many calls at once that their queue is longer than the limit.
func together(f func()) {
	var all sync.WaitGroup
	for range 3 * shortLimit / (2 * hold) {
		all.Go(f)
	}
	all.Wait()
}

// run checks a case with a new environment or reward, and the context of a job that waits for no server.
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
