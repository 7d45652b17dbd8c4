package pool

// Load is what a server reports about the requests of all its clients.
type Load struct {
	Running, Waiting int
	// Cache is the part of the KV cache that running requests use, from 0 to 1.
	Cache float64
}

const (
	// fullCache is the use of the KV cache from which on more requests would preempt running ones.
	fullCache = 0.9
	// spare is the least number of requests that may wait at a server, so that it never runs dry.
	spare = 4
)

// admission is how many requests a member has and may have.
type admission struct {
	open, limit int
	// peak is the highest value of open since the last report.
	peak int
	// others counts the requests of other clients.
	others int
	// slots is how many requests ran when the server last had a queue; 0 if it never had one.
	slots int
	// refused says that the server has turned a request away since the last report.
	refused bool
}

// follow keeps the server's own queue short but not empty.
func (a *admission) follow(l Load) {
	a.others = max(0, l.Running+l.Waiting-a.peak)
	if l.Waiting > 0 || a.slots > 0 && l.Running > a.slots {
		a.slots = l.Running
	}
	switch {
	case a.refused:
		a.limit = max(spare, min(a.limit, max(a.open, a.limit/2)))
	case l.Cache >= fullCache:
		a.limit = min(a.limit, l.Running+spare)
	case l.Waiting > 0:
		// Requests on their way to or from the server take no place in it.
		travelling := max(0, a.open-l.Running-l.Waiting)
		a.limit = l.Running + max(spare, l.Running/2) + travelling
	case a.peak >= a.limit:
		a.limit *= 2
	}
	a.peak, a.refused = a.open, false
}

// Report adjusts the member's limit. The Load of a server that reports none is zero.
func (m *Member[S]) Report(l Load) { m.pool.change(func() { m.follow(l) }) }

// Overloaded says that the server has turned a request away.
func (m *Member[S]) Overloaded() { m.pool.change(func() { m.refused = true }) }

// Open returns how many requests the member has, and how many it may have.
func (m *Member[S]) Open() (open, limit int) {
	m.pool.mu.Lock()
	defer m.pool.mu.Unlock()
	return m.open, min(m.limit, m.pool.most)
}
