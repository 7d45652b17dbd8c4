package gpu

import (
	"cmp"
	"slices"
	"time"
)

// stepIDs is the most ids that one step computes.
const stepIDs = 8192

// Scheduler is an engine without a clock. Its user calls BeginStep, lets the cost pass, and calls EndStep.
type Scheduler struct {
	model Model
	// offloaded is the cache in CPU memory.
	cache, offloaded cache
	waiting, running []*Request
	counters         Load
}

// NewScheduler returns an idle scheduler with an empty cache.
func NewScheduler(m Model) *Scheduler {
	m.Block = cmp.Or(m.Block, Block)
	return &Scheduler{model: m, cache: newCache(m.Cache / m.Block), offloaded: newCache(m.Offload / m.Block)}
}

// Add queues a request that arrives now.
func (s *Scheduler) Add(r *Request, now time.Time) {
	r.arrived = now
	s.waiting = append(s.waiting, r)
}

// Idle reports whether there is no request.
func (s *Scheduler) Idle() bool { return len(s.running)+len(s.waiting) == 0 }

// Load returns the present load.
func (s *Scheduler) Load() Load {
	l := s.counters
	l.Running = len(s.running)
	l.Waiting = len(s.waiting)
	l.Usage = min(1, float64(s.cache.size-s.cache.freeBlocks())/float64(max(1, s.cache.size)))
	return l
}

// Flush ends all requests early and empties the caches, as an update of the weights does.
func (s *Scheduler) Flush() {
	aborted := slices.Concat(s.running, s.waiting)
	for _, r := range aborted {
		s.release(r)
	}
	counters := s.counters
	*s = *NewScheduler(s.model)
	s.counters = counters
	for _, r := range aborted {
		r.Ended()
	}
}

func (s *Scheduler) abort(r *Request) {
	same := func(other *Request) bool { return other == r }
	s.release(r)
	s.waiting = slices.DeleteFunc(s.waiting, same)
	s.running = slices.DeleteFunc(s.running, same)
}

// BeginStep chooses and computes a batch, and returns its cost in seconds.
func (s *Scheduler) BeginStep(now time.Time) float64 {
	m := &s.model
	preempted := s.preempt()
	drafting := 1 + m.DraftCost
	cost, left := m.Step*drafting, stepIDs
	for i := 0; left > 0; i++ {
		// The running requests come first. After a preemption the cache is full, so none is started.
		if i == len(s.running) {
			if preempted || !s.canStart(now) {
				break
			}
			cost += m.Copy * float64(s.start())
		}
		r := s.running[i]
		n := min(left, r.length-r.computed)
		left -= n
		r.computed += n
		s.hold(r)
		if r.computed == r.length {
			// The last id gives the next sample, and has the cost of that instead of a prompt id's.
			n--
			cost += drafting * (m.Sample + m.Read*float64(r.length))
			cost += m.Sample * float64(m.Drafts) // they share one read of the cache
		}
		if n > 0 {
			s.counters.Computed += n
			cost += float64(n) * (m.Prompt + m.Attend*float64(r.computed-n/2))
		}
	}
	s.cache.evict()
	return cost
}

// preempt sends the youngest requests back to the front of the queue until the others fit. It reports
// whether there was one.
func (s *Scheduler) preempt() (preempted bool) {
	for s.cache.freeBlocks() < 0 && len(s.running) > 1 {
		youngest := s.running[len(s.running)-1]
		s.release(youngest)
		s.running = s.running[:len(s.running)-1]
		s.waiting = slices.Insert(s.waiting, 0, youngest)
		s.counters.Preemptions++
		preempted = true
	}
	return preempted
}

// EndStep gives an id and its accepted drafts to each request that has computed all of its ids.
func (s *Scheduler) EndStep() {
	s.running = slices.DeleteFunc(s.running, func(r *Request) bool {
		if r.computed == r.length {
			r.accepted += s.model.accepted()
			gained := min(int(r.accepted), max(0, r.total-r.length-1))
			r.accepted -= float64(gained)
			r.computed += gained
			r.length += 1 + gained
		}
		if r.length < r.total {
			s.hold(r)
			return false
		}
		s.release(r)
		r.Ended()
		return true
	})
}

// reusable returns the hashes of the blocks that r may take from a cache. The last id is always computed.
func (s *Scheduler) reusable(r *Request) []uint64 {
	if r.Scores {
		return nil
	}
	return r.hashes[:(r.length-1)/s.model.Block]
}

// blocksOf returns the number of blocks for the ids so far.
func (s *Scheduler) blocksOf(r *Request) int { return (r.length + s.model.Block - 1) / s.model.Block }

// canStart reports whether the first waiting request can run.
func (s *Scheduler) canStart(now time.Time) bool {
	if len(s.waiting) == 0 || len(s.running) >= s.model.Slots || s.waiting[0].arrived.After(now) {
		return false
	}
	r := s.waiting[0]
	return len(s.running) == 0 || s.blocksOf(r)-s.cache.inUse(s.reusable(r)) <= s.cache.freeBlocks()
}

// start moves the first waiting request to the running ones. It returns how many ids it copies from CPU memory.
func (s *Scheduler) start() (copied int) {
	r := s.waiting[0]
	onGPU := s.cache.found(s.reusable(r))
	found := max(onGPU, s.offloaded.found(s.reusable(r)))
	r.computed = found * s.model.Block
	if r.cached < 0 && !r.Scores {
		r.cached = r.computed
		s.counters.Queries += r.prompt
		s.counters.Hits += r.cached
	}
	s.hold(r)
	s.cache.evict()
	s.waiting = s.waiting[1:]
	s.running = append(s.running, r)
	return (found - onGPU) * s.model.Block
}

// hold takes the blocks that a request has filled, and reserves those for its other ids.
func (s *Scheduler) hold(r *Request) {
	size := s.model.Block
	if r.computed < (len(r.blocks)+1)*size && r.length <= (len(r.blocks)+r.reserved)*size {
		return // most steps stay within a block
	}
	r.blocks = s.cache.acquire(r.blocks, r.hashes[:r.computed/size])
	reserved := s.blocksOf(r) - len(r.blocks)
	s.cache.reserved += reserved - r.reserved
	r.reserved = reserved
}

func (s *Scheduler) release(r *Request) {
	if s.offloaded.size > 0 {
		s.offloaded.release(s.offloaded.acquire(nil, r.hashes[:len(r.blocks)]))
		s.offloaded.evict()
	}
	s.cache.release(r.blocks)
	s.cache.reserved -= r.reserved
	r.blocks = nil
	r.reserved = 0
	r.computed = 0
}
