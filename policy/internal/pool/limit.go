package pool

import "math"

// Load is what a server reports about the requests of all its clients.
type Load struct {
	Running, Waiting int
	// Cache is the part of the KV cache that running requests use, from 0 to 1. Blocks that are only kept
	// for a later request count as free (vLLM 0.32.0, get_usage in v1/core/block_pool.py).
	Cache float64
	// Queried counts the prompt tokens that the server has looked up in its cache, and Hits those that it found.
	// Tokens that it loads from other memory are hits too.
	Queried, Hits float64
	// Offloads says that the server also keeps blocks outside the GPU, so its cache is larger than the size that it
	// reports.
	Offloads bool
}

const (
	// fullCache is the use of the KV cache from which on more requests would preempt running ones.
	fullCache = 0.9
	// minQueue is the least number of requests that may wait at a server, so that it always has work.
	minQueue = 4
)

// requestLimit says how many open requests a server has, and how many it may have.
type requestLimit struct {
	// open counts the requests of this pool.
	open int
	// limit is the most open requests of all pools together that share the server.
	limit int
	// peak is the most open requests of this pool since the server's last load report.
	peak int
	// others counts the requests of other clients.
	others int
	// maxRunning is how many requests the server can run at once; 0 if it has never had a queue.
	maxRunning int
	// overloaded says that the server has turned a request away since the last report.
	overloaded bool
	// foreignShare is the part of the server that belongs to other pools, from 0 to 1.
	foreignShare float64
}

// ownLimit returns this pool's share of the limit on a server's open requests.
func (r *requestLimit) ownLimit() int {
	if r.foreignShare == 0 {
		return max(1, r.limit) // a fast path: this runs many times for each change, and rounding is slow
	}
	return max(1, int(math.Round(float64(r.limit)*(1-r.foreignShare))))
}

func (r *requestLimit) hasFreeSlot() bool { return r.open < r.ownLimit() }

// shortQueue returns how many requests may wait at a server that runs this many.
func shortQueue(running int) int { return max(minQueue, running/2) }

// adjust sets the limit on a server's open requests so that the server's own queue is short but not empty.
func (r *requestLimit) adjust(l Load) {
	// The server measured its load at some moment since the last report, so up to peak of the requests may be this
	// pool's own.
	r.others = max(0, l.Running+l.Waiting-r.peak)

	// Only a server with a queue shows the most requests that it can run. If it runs more later, that number was too
	// low.
	if l.Waiting > 0 || r.maxRunning > 0 && l.Running > r.maxRunning {
		r.maxRunning = l.Running
	}

	switch {
	case r.overloaded:
		// The server has turned a request away, but has accepted the open ones. With 40 of them, a limit of 64 falls to
		// 40. With 10 it falls only to 32, because the others may just have ended.
		r.limit = max(minQueue, min(r.limit, max(r.open, r.limit/2)))
	case l.Cache >= fullCache:
		// More requests would only preempt the running ones. With 40 running, the limit is at most 44.
		r.limit = min(r.limit, l.Running+minQueue)
	case l.Waiting > 0:
		// A request that waits in the server cannot go to another one, and its time limit runs. So a server
		// that runs 20 may have 30. Requests on their way to or from it take no place there, and are added.
		inTransit := max(0, r.open-l.Running-l.Waiting)
		r.limit = l.Running + shortQueue(l.Running) + inTransit
	case r.peak >= r.ownLimit():
		// The server ran all requests that it got, so only the limit held it back. Double the limit.
		r.limit = min(2*r.limit, math.MaxInt32/2)
	}
	r.peak = r.open
	r.overloaded = false
}

// Report adjusts the limit on a server's open requests to its reported load. The Load of a server that reports none is
// zero.
func (m *Member[S]) Report(l Load) {
	m.pool.change(func() {
		m.observeReport(l)
		if m.capacity.given() > 0 {
			// The budget already keeps the residents within this cache, so a full cache is no danger. A short
			// queue then has only requests that arrived during a step of the server.
			l.Cache = 0
			if l.Waiting <= shortQueue(l.Running) {
				l.Running += l.Waiting
				l.Waiting = 0
			}
		}
		m.adjust(l)
	})
}

// Overloaded tells the pool that the server has turned a request away.
func (m *Member[S]) Overloaded() { m.pool.change(func() { m.overloaded = true }) }

// Open returns how many open requests the server has from this pool, and how many it may have.
func (m *Member[S]) Open() (open, limit int) {
	m.pool.mu.Lock()
	defer m.pool.mu.Unlock()
	return m.open, min(m.ownLimit(), m.pool.allowedOpen)
}
