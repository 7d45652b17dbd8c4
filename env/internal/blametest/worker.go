package blametest

import (
	"context"
	"errors"
	"sync"
	"time"
)

// hold is how long the test word "queue" holds the lock that all calls share.
const hold = 50 * time.Millisecond

// The errors of a [Worker] have the texts that Python gives them.
var (
	ErrMistake = errors.New("no such city")
	ErrOutage  = errors.New("[Errno 111] Connection refused")
	ErrImport  = errors.New("No module named 'absent_package'") //nolint:staticcheck // Python's text
)

// Worker is the code under test of the conformance suite: it does what a test word says, such as "hang". The zero
// Worker is ready.
type Worker struct {
	once sync.Once
	// lock is a channel, because virtual time stands still while a goroutine waits for a mutex.
	lock chan struct{}
}

// Do does what a test word says. It returns nil where the tool should answer "fine".
func (w *Worker) Do(ctx context.Context, word string) error {
	switch word {
	case "mistake":
		return ErrMistake
	case "outage":
		return ErrOutage
	case "import":
		return ErrImport
	case "hang":
		<-ctx.Done()
		return ctx.Err()
	case "queue":
		w.once.Do(func() { w.lock = make(chan struct{}, 1) })
		w.lock <- struct{}{}
		defer func() { <-w.lock }()
		<-time.After(hold)
	}
	return nil
}
