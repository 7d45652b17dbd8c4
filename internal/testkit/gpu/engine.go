package gpu

import (
	"math"
	"slices"
	"sync"
	"time"
)

// Engine is one replica in real time. It is safe for concurrent use.
type Engine struct {
	mu        sync.Mutex
	scheduler *Scheduler
	// due is the end of the present step.
	due time.Time
	// timer fires when a request can end at the earliest. Until then, only a call of the engine takes the steps that are due.
	timer *time.Timer
}

// New returns an idle engine with an empty cache.
func New(m Model) *Engine {
	e := &Engine{scheduler: NewScheduler(m)}
	e.timer = time.AfterFunc(math.MaxInt64, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.catchUp()
	})
	e.timer.Stop()
	return e
}

// Submit queues a request, whose prompt and reply must not be empty. Call End for it.
func (e *Engine) Submit(prompt, reply []int32) *Request {
	ids := slices.Concat(prompt, reply)
	r := NewRequest(hashes(ids), len(prompt), len(reply))
	r.ids = ids
	r.Done = make(chan struct{})
	r.Ended = func() { close(r.Done) }
	e.mu.Lock()
	defer e.mu.Unlock()
	e.catchUp()
	e.scheduler.Add(r, time.Now())
	e.catchUp()
	return r
}

// End aborts a request unless it is done. It returns how many ids of its prompt were cached, and how many it sampled.
func (e *Engine) End(r *Request) (cached, sampled int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.catchUp()
	if r.length < r.total {
		e.scheduler.abort(r)
	}
	if e.scheduler.Idle() {
		e.timer.Stop()
	}
	return r.Result()
}

// Load returns the present load.
func (e *Engine) Load() Load {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.catchUp()
	return e.scheduler.Load()
}

// Flush ends all requests early and empties the cache.
func (e *Engine) Flush() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.catchUp()
	e.scheduler.Flush()
	e.timer.Stop()
}

// catchUp takes the steps until now, and sets the timer.
func (e *Engine) catchUp() {
	s := e.scheduler
	for now := time.Now(); !s.Idle(); {
		if e.due.After(now) && len(s.running) > 0 {
			e.timer.Reset(time.Until(e.due) + e.leastTimeAfterStep())
			return
		}
		s.EndStep()
		if len(s.running) == 0 && len(s.waiting) > 0 && s.waiting[0].arrived.After(e.due) {
			e.due = s.waiting[0].arrived
		}
		cost := s.BeginStep(e.due)
		if len(s.running) > 0 {
			e.due = e.due.Add(time.Duration(cost/s.model.Speed*1e9 + 0.5))
		}
	}
}

// leastTimeAfterStep returns a time after the present step before which no request can end.
func (e *Engine) leastTimeAfterStep() time.Duration {
	s := e.scheduler
	left := math.MaxInt
	for _, list := range [][]*Request{s.running, s.waiting} {
		for _, r := range list {
			left = min(left, r.total-r.length)
		}
	}
	steps := (left - 1) / (1 + s.model.Drafts)
	return time.Duration(float64(steps) * s.model.Step / s.model.Speed * 1e9)
}
