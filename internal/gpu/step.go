package gpu

import "slices"

// stepIDs is the most ids that one step computes.
const stepIDs = 8192

// needs returns the number of blocks for the ids so far.
func (r *Request) needs() int { return (r.length + Block - 1) / Block }

// beginStep chooses and computes a batch, and returns its cost in seconds.
func (e *Engine) beginStep() float64 {
	preempted := e.preempt()
	cost, left := e.model.Step, stepIDs
	for i := 0; left > 0; i++ {
		// The running requests come first. After a preemption the cache is full, so none is started.
		if i == len(e.running) && (preempted || !e.start()) {
			break
		}
		r := e.running[i]
		n := min(left, r.length-r.computed)
		left -= n
		r.computed += n
		e.hold(r)
		if r.computed == r.length {
			// The last id gives the next sample, and has the cost of that instead of a prompt id's.
			n--
			cost = cost + e.model.Sample + e.model.Read*float64(r.length)
		}
		e.counters.Computed += n
		cost += e.model.Prompt * float64(n)
	}
	e.cache.evict()
	return cost
}

// preempt sends the youngest requests back to the front of the queue until the others fit. It reports
// whether there was one.
func (e *Engine) preempt() (preempted bool) {
	for e.cache.freeBlocks() < 0 && len(e.running) > 1 {
		youngest := e.running[len(e.running)-1]
		e.release(youngest)
		e.running = e.running[:len(e.running)-1]
		e.waiting = slices.Insert(e.waiting, 0, youngest)
		e.counters.Preemptions++
		preempted = true
	}
	return preempted
}

// endStep gives an id to each request that has computed all of its ids.
func (e *Engine) endStep() {
	e.running = slices.DeleteFunc(e.running, func(r *Request) bool {
		if r.computed == r.length {
			r.length++
		}
		if r.length < len(r.ids) {
			e.hold(r)
			return false
		}
		e.release(r)
		close(r.Done)
		return true
	})
}

// start moves the first waiting request to the running ones, if it can run.
func (e *Engine) start() bool {
	if len(e.waiting) == 0 || len(e.running) >= e.model.Slots || e.waiting[0].arrived.After(e.due) {
		return false
	}
	r := e.waiting[0]
	found, shared := e.cache.prefix(r.hashes[:(r.length-1)/Block]) // the last id is always computed
	if r.needs()-shared > e.cache.freeBlocks() && len(e.running) > 0 {
		return false
	}
	r.computed = found * Block
	if r.cached < 0 {
		r.cached = r.computed
		e.counters.Queries += r.prompt
		e.counters.Hits += r.cached
	}
	e.hold(r)
	e.cache.evict()
	e.waiting = e.waiting[1:]
	e.running = append(e.running, r)
	return true
}

// hold takes the blocks that a request has filled, and reserves those for its other ids.
func (e *Engine) hold(r *Request) {
	for len(r.blocks) < r.computed/Block {
		r.blocks = append(r.blocks, e.cache.acquire(r.hashes[len(r.blocks)]))
	}
	reserved := r.needs() - len(r.blocks)
	e.cache.reserved += reserved - r.reserved
	r.reserved = reserved
}

func (e *Engine) release(r *Request) {
	e.cache.release(r.blocks)
	e.cache.reserved -= r.reserved
	r.blocks = nil
	r.reserved = 0
	r.computed = 0
}
