package gateway

import (
	"sync"
	"time"
)

// waitTime measures the time in which at least one model has a request of the session. It is safe for concurrent use.
type waitTime struct {
	mu sync.Mutex
	// open counts the requests that wait for a model.
	open int
	// since is when open last rose from 0.
	since time.Time
	// earlier is the sum of the periods of waiting that have ended.
	earlier time.Duration
	// until is when open last fell to 0.
	until time.Time
}

// begin records that a model has got a request.
func (w *waitTime) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open++
	if w.open == 1 {
		w.since = time.Now()
	}
}

// end records that a request to a model has ended.
func (w *waitTime) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open--
	if w.open == 0 {
		w.until = time.Now()
		w.earlier += w.until.Sub(w.since)
	}
}

// during calls ask, and counts the time of that call as waiting for a model.
func (w *waitTime) during(ask func() error) error {
	w.begin()
	defer w.end()
	return ask()
}

// total returns the time of waiting so far. Requests that overlap count once.
func (w *waitTime) total() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open > 0 {
		return w.earlier + time.Since(w.since)
	}
	return w.earlier
}

// last returns the last time at which a model had a request.
func (w *waitTime) last() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open > 0 {
		return time.Now()
	}
	return w.until
}
