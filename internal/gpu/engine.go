package gpu

import (
	"slices"
	"sync"
	"time"
)

// Engine is one replica in real time. It is safe for concurrent use.
type Engine struct {
	mu        sync.Mutex
	scheduler *Scheduler
	// due is the end of the present step. timer is nil while there is no request.
	due   time.Time
	timer *time.Timer
}

// New returns an idle engine with an empty cache.
func New(m Model) *Engine { return &Engine{scheduler: NewScheduler(m)} }

// Submit queues a request, whose prompt and reply must not be empty. Call End for it.
func (e *Engine) Submit(prompt, reply []int32) *Request {
	ids := slices.Concat(prompt, reply)
	r := NewRequest(hashes(ids), len(prompt), len(reply))
	r.ids = ids
	r.Done = make(chan struct{})
	r.Ended = func() { close(r.Done) }
	e.mu.Lock()
	defer e.mu.Unlock()
	e.scheduler.Add(r, time.Now())
	if e.timer == nil {
		e.catchUp()
	}
	return r
}

// End aborts a request unless it is done. It returns how many ids of its prompt were cached, and how many it sampled.
func (e *Engine) End(r *Request) (cached, sampled int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r.length < r.total {
		e.scheduler.abort(r)
		if e.scheduler.Idle() && e.timer != nil && e.timer.Stop() {
			e.timer = nil
		}
	}
	return r.Result()
}

// Load returns the present load.
func (e *Engine) Load() Load {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.scheduler.Load()
}

// catchUp takes the steps until now, and sets the timer for the end of the last one.
func (e *Engine) catchUp() {
	s := e.scheduler
	e.timer = nil
	for now := time.Now(); !s.Idle(); {
		if e.due.After(now) && len(s.running) > 0 {
			e.timer = time.AfterFunc(time.Until(e.due), func() {
				e.mu.Lock()
				defer e.mu.Unlock()
				e.catchUp()
			})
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
