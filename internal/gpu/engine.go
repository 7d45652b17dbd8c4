package gpu

import (
	"slices"
	"sync"
	"time"
)

// Model describes an engine. Its costs are in seconds.
type Model struct {
	// Cache is the size of the KV cache in ids, and Slots the most requests that run at once.
	Cache, Slots int
	// Step is the cost of each step. Prompt and Sample are those of an id that it computes or samples,
	// and Read that of each id before a sampled one.
	Step, Prompt, Sample, Read float64
	// Speed is the number of simulated seconds in a real one.
	Speed float64
}

// H100 returns a dense model of 8B parameters in bfloat16 on one H100. The costs come from data
// sheets: the bandwidth for the weights and the cache, and the arithmetic for an id.
func H100(speed float64) Model {
	return Model{Cache: 350_000, Slots: 256, Step: 6e-3, Prompt: 35e-6, Sample: 35e-6, Read: 55e-9, Speed: speed}
}

// Load has the gauges and counters of vLLM.
type Load struct {
	Running, Waiting int
	// Usage is the share of the cache that running requests hold.
	Usage float64
	// Queries and Hits count the prompt ids of each request once, at its first start.
	Queries, Hits, Preemptions int
	// Computed counts the ids that were computed and not sampled, also those after a preemption.
	Computed int
}

// Request is a prompt with its reply.
type Request struct {
	// Done is closed when the whole reply is sampled.
	Done chan struct{}

	ids     []int32
	hashes  []uint64
	arrived time.Time
	// length counts the prompt and the ids sampled so far, and computed those of them that are in the cache.
	prompt, length, computed int
	// cached is -1 until the request starts.
	cached   int
	blocks   []*block
	reserved int
}

// Engine is one replica. It is safe for concurrent use.
type Engine struct {
	model Model

	mu               sync.Mutex
	cache            cache
	waiting, running []*Request
	counters         Load
	// due is the end of the present step. timer is nil while there is no request.
	due   time.Time
	timer *time.Timer
}

// New returns an idle engine with an empty cache.
func New(m Model) *Engine { return &Engine{model: m, cache: newCache(m.Cache / Block)} }

// Submit queues a request, whose prompt and reply must not be empty. Call End for it.
func (e *Engine) Submit(prompt, reply []int32) *Request {
	r := &Request{Done: make(chan struct{}), ids: slices.Concat(prompt, reply), prompt: len(prompt), length: len(prompt), cached: -1}
	r.hashes = hashes(r.ids)
	e.mu.Lock()
	defer e.mu.Unlock()
	r.arrived = time.Now()
	e.waiting = append(e.waiting, r)
	if e.timer == nil {
		e.catchUp()
	}
	return r
}

// End aborts a request unless it is done. It returns how many ids of its prompt were cached, and how many it sampled.
func (e *Engine) End(r *Request) (cached, sampled int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r.length < len(r.ids) {
		same := func(other *Request) bool { return other == r }
		e.release(r)
		e.waiting = slices.DeleteFunc(e.waiting, same)
		e.running = slices.DeleteFunc(e.running, same)
		if len(e.waiting)+len(e.running) == 0 && e.timer != nil && e.timer.Stop() {
			e.timer = nil
		}
	}
	return max(0, r.cached), r.length - r.prompt
}

// Load returns the present load.
func (e *Engine) Load() Load {
	e.mu.Lock()
	defer e.mu.Unlock()
	l := e.counters
	l.Running, l.Waiting = len(e.running), len(e.waiting)
	l.Usage = min(1, float64(e.cache.size-e.cache.freeBlocks())/float64(max(1, e.cache.size)))
	return l
}

// catchUp takes the steps until now, and sets the timer for the end of the last one.
func (e *Engine) catchUp() {
	e.timer = nil
	for now := time.Now(); len(e.running)+len(e.waiting) > 0; {
		if e.due.After(now) && len(e.running) > 0 {
			e.timer = time.AfterFunc(time.Until(e.due), func() {
				e.mu.Lock()
				defer e.mu.Unlock()
				e.catchUp()
			})
			return
		}
		e.endStep()
		if len(e.running) == 0 && len(e.waiting) > 0 && e.waiting[0].arrived.After(e.due) {
			e.due = e.waiting[0].arrived
		}
		cost := e.beginStep()
		if len(e.running) > 0 {
			e.due = e.due.Add(time.Duration(cost/e.model.Speed*1e9 + 0.5))
		}
	}
}
