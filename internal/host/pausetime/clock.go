package pausetime

import (
	"sync"
	"time"
)

// Clock adds up the time in which at least one pause lasts. Its zero value is ready, and safe for concurrent use.
type Clock struct {
	mu   sync.Mutex
	open int
	// since is when open last rose from 0, and earlier is the sum of the pauses that have ended.
	since   time.Time
	earlier time.Duration
}

// Begin records the start of a pause.
func (c *Clock) Begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open++
	if c.open == 1 {
		c.since = time.Now()
	}
}

// End records the end of a pause.
func (c *Clock) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open--
	if c.open == 0 {
		c.earlier += time.Since(c.since)
	}
}

// Total returns the time of all pauses so far.
func (c *Clock) Total() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open > 0 {
		return c.earlier + time.Since(c.since)
	}
	return c.earlier
}

// Of returns the total of the pauses that hold back a source of replies. If the source does not report them, it returns
// ofPolicy, which may be nil. The source comes first, because a job can pause a policy that has no pause of its own.
func Of(replies any, ofPolicy func() time.Duration) func() time.Duration {
	if source, ok := replies.(interface{ PausedTime() func() time.Duration }); ok {
		return source.PausedTime()
	}
	return ofPolicy
}

// Stopwatch measures the time since its start. It is safe for concurrent use.
type Stopwatch struct {
	// total is nil if there are no pauses.
	total        func() time.Duration
	began        time.Time
	pausedBefore time.Duration
}

// Start returns a stopwatch that knows the pauses that total adds up. total may be nil.
func Start(total func() time.Duration) Stopwatch {
	s := Stopwatch{total: total, began: time.Now()}
	if total != nil {
		s.pausedBefore = total()
	}
	return s
}

// Began returns the time of the start.
func (s Stopwatch) Began() time.Time { return s.began }

// Paused returns how long the pauses since the start have lasted.
func (s Stopwatch) Paused() time.Duration {
	if s.total == nil {
		return 0
	}
	return s.total() - s.pausedBefore
}

// Elapsed returns the time since the start, without the pauses.
func (s Stopwatch) Elapsed() time.Duration {
	paused := s.Paused()
	return time.Since(s.began) - paused
}
