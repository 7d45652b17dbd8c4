package gateway

import "time"

// waitTime measures the time in which at least one model has a request.
type waitTime struct {
	// open counts those requests. since is when it last rose from 0, and before is how long it was above 0 until then.
	open   int
	since  time.Time
	before time.Duration
}

func (w *waitTime) begin() {
	w.open++
	if w.open == 1 {
		w.since = time.Now()
	}
}

func (w *waitTime) end() {
	w.before = w.total()
	w.since = time.Now()
	w.open--
}

func (w *waitTime) total() time.Duration {
	if w.open > 0 {
		return w.before + time.Since(w.since)
	}
	return w.before
}
