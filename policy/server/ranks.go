package server

import (
	"cmp"
	"sync/atomic"

	"focus/policy/internal/pool"
)

// rank is one data-parallel engine of a replica, and a member of the pool. Most replicas have only one.
// A rank has its own cache, load and copy of the weights. Its state, label and proof are those of its replica,
// because a server pauses, updates and restarts all its ranks together.
type rank struct {
	replica *replica
	// index is what a request calls it.
	index    int
	member   *pool.Member[*rank]
	reuse    reuse
	identity identityCheck
	// prompted counts the prompt tokens of its replies.
	prompted atomic.Int64
	// load is its last report. The fleet's lock guards it.
	load pool.Load
}

// ranksOf returns the first n ranks of r, and adds those that it lacks. The caller holds the fleet's lock.
func (f *fleet) ranksOf(r *replica, n int) []*rank {
	for len(r.ranks) < n {
		k := &rank{replica: r, index: len(r.ranks), identity: identityCheck{lock: make(chan struct{}, 1)}}
		k.member = f.pool.Member(k)
		r.ranks = append(r.ranks, k)
	}
	return r.ranks[:n]
}

// presentRanks returns the ranks that the last probe of r has found. The caller holds the fleet's lock.
func (f *fleet) presentRanks(r *replica) []*rank { return f.ranksOf(r, r.probeResult.Load().ranks()) }

// setUp gives work to the ranks of r. It returns the ranks that r had before a restart, and has no more.
// The caller holds the fleet's lock.
func (f *fleet) setUp(r *replica, s *probeResult) (gone []*rank) {
	for _, k := range f.ranksOf(r, s.ranks()) {
		if s.id.NoPrefixCache && !s.id.Offloads {
			k.member.Uncached()
		}
		k.member.Up(cmp.Or(f.connections, s.limit()), s.id.Cache)
	}
	return r.ranks[s.ranks():]
}

// setDown takes ranks out of the pool.
func setDown(ranks []*rank) {
	for _, k := range ranks {
		k.member.Down()
	}
}

// openRequests returns how many requests r has, on all its ranks.
func (f *fleet) openRequests(r *replica) (sum int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range r.ranks {
		open, _ := k.member.Open()
		sum += open
	}
	return sum
}

// reportLoads tells the pool the load of each rank of a replica, and counts the cache hits since the last report.
func (f *fleet) reportLoads(r *replica, loads []pool.Load) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, k := range f.ranksOf(r, len(loads)) {
		k.member.Report(loads[i])
		k.reuse.follow(k.load, loads[i])
		k.load = loads[i]
	}
}

// resetLoads notes the cache counters that a probe has read. The cache hits of this run are counted from there.
func (f *fleet) resetLoads(r *replica, loads []pool.Load) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, k := range f.ranksOf(r, len(loads)) {
		k.load = pool.Load{Queried: loads[i].Queried, Hits: loads[i].Hits}
	}
}

// markOverloaded lowers the limits of all ranks of r. A status 429 or 503 does not say which of them is full.
func (f *fleet) markOverloaded(r *replica) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range r.ranks {
		k.member.Overloaded()
	}
}

// reuse counts how well a rank's prefix cache has served.
type reuse struct {
	// repeated counts the prompt tokens that had been computed before, and missed those of them that a
	// reply did not report as cached.
	repeated, missed atomic.Int64
	// queried and hits are the growth of the server's own counters. The fleet's lock guards them.
	queried, hits float64
}

// follow adds the growth between two reports in a row. A server that was started again counts from 0.
func (u *reuse) follow(before, now pool.Load) {
	if now.Queried >= before.Queried && now.Hits >= before.Hits {
		u.queried += now.Queried - before.Queried
		u.hits += now.Hits - before.Hits
	}
}

// recomputed returns how many of the prompt tokens were computed again. Most servers put no count into their
// replies. Their counters also have other clients, so only the rate of hits is used.
func (k *rank) recomputed() int64 {
	u := &k.reuse
	if k.replica.cached.Load() > 0 || u.queried == 0 {
		return u.missed.Load()
	}
	return max(0, u.repeated.Load()-int64(u.hits/u.queried*float64(k.prompted.Load())))
}
