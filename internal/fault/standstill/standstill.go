package standstill

import (
	"sync"
	"time"

	"focus/internal/fault/blame"
)

const (
	// shortest is the time without a sign of life from which the process has stood still. A busy machine causes
	// shorter gaps.
	shortest = time.Second
	// MaxRepeats is how often the same work is repeated after a standstill. A scheduler that takes turns between jobs
	// may never leave it enough time.
	MaxRepeats = 10
	// Cause is the cause of a failure after which the work could not be repeated.
	Cause = "standstill"
)

// Err is the error of work that does not count. If the work is not repeated at once, its group is played again later,
// as after any outage.
var Err = blame.Mark(blame.Outage, standstillError{})

type standstillError struct{}

func (standstillError) Error() string {
	return "the job stood still during this work, as when it is suspended, so a time limit may have run out"
}

// Cause implements the cause of a failure of a rollout.
func (standstillError) Cause() string { return Cause }

// Watcher counts the times that the process has stood still. It is safe for concurrent use.
type Watcher struct {
	mu sync.Mutex
	// alive is the last time at which the process is known to have run.
	alive time.Time
	count int
}

// NewWatcher returns a watcher that takes any wait for a standstill until [Watcher.Start] is called.
func NewWatcher() *Watcher { return &Watcher{alive: time.Now()} }

// Start gives signs of life until stop is called. isCallerStopped reports whether another process, in which a part of
// the work runs, is suspended. It can be nil.
func (w *Watcher) Start(isCallerStopped func() bool) (stop func()) {
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { repeatUntil(done, func() { w.soFar() }) })
	if isCallerStopped != nil {
		// This needs its own goroutine. After a system call, a goroutine can wait for seconds behind all others of a
		// busy process, and its silence would look like a standstill.
		wg.Go(func() { w.watchCaller(done, isCallerStopped) })
	}
	return func() {
		close(done)
		wg.Wait()
	}
}

// watchCaller counts only the start of the caller's standstill. The clock of a later call starts when the caller goes on.
func (w *Watcher) watchCaller(done <-chan struct{}, isCallerStopped func() bool) {
	wasStopped := false
	repeatUntil(done, func() {
		isStopped := isCallerStopped()
		if isStopped && !wasStopped {
			w.add()
		}
		wasStopped = isStopped
	})
}

func repeatUntil(done <-chan struct{}, look func()) {
	ticker := time.NewTicker(shortest / 5)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			look()
		case <-done:
			return
		}
	}
}

func (w *Watcher) add() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.count++
}

// soFar returns the number of standstills. It looks at the clock itself, because after a standstill the timer of a
// time limit can fire before the ticker.
func (w *Watcher) soFar() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if now.Sub(w.alive) > shortest {
		w.count++
	}
	w.alive = now
	return w.count
}

// FromNow returns a function that returns [Err] if the process has stood still since this call.
func (w *Watcher) FromNow() (check func() error) {
	before := w.soFar()
	return func() error {
		if w.soFar() == before {
			return nil
		}
		return Err
	}
}
