package server

import (
	"cmp"
	"sync/atomic"

	"focus/policy/internal/pool"
)

// rank is one data-parallel engine of a replica, and a member of the pool. Most replicas have only one. A rank has its
// own cache, load and copy of the weights. It shares its state, label and proof with its replica, because a server
// pauses, updates and restarts all its ranks together.
type rank struct {
	replica *replica
	// index is the number by which a request names the rank.
	index    int
	member   *pool.Member[*rank]
	reuse    cacheReuse
	identity identityCheck
	// prompted counts the prompt tokens of the requests that the rank has answered.
	prompted atomic.Int64
	// load is the last load that the server has reported for the rank. The fleet's lock guards it.
	load pool.Load
}

// ranksOf returns the first n ranks of a replica, and creates the ones that do not exist yet. The caller holds the
// fleet's lock.
func (f *fleet) ranksOf(r *replica, n int) []*rank {
	for len(r.ranks) < n {
		k := &rank{replica: r, index: len(r.ranks), identity: identityCheck{lock: make(chan struct{}, 1)}}
		k.member = f.pool.Member(k)
		r.ranks = append(r.ranks, k)
	}
	return r.ranks[:n]
}

// presentRanks returns the ranks that the last probe of the replica has found. The caller holds the fleet's lock.
func (f *fleet) presentRanks(r *replica) []*rank { return f.ranksOf(r, r.probeResult.Load().ranks()) }

// enableRanks lets the pool give work to the ranks of a replica. It returns the ranks that the replica has lost in a
// restart. The caller holds the fleet's lock.
func (f *fleet) enableRanks(r *replica, s *probeResult) (gone []*rank) {
	for _, k := range f.ranksOf(r, s.ranks()) {
		if s.id.NoPrefixCache && !s.id.Offloads {
			k.member.Uncached()
		}
		k.member.Up(cmp.Or(f.connections, s.limit()), s.id.Cache)
	}
	return r.ranks[s.ranks():]
}

// disableRanks takes ranks out of the pool.
func disableRanks(ranks []*rank) {
	for _, k := range ranks {
		k.member.Down()
	}
}

// openRequests returns how many requests the replica has, on all its ranks.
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

// markOverloaded lowers the limits of open requests on all ranks of a replica. A status 429 or 503 does not say which
// rank is full.
func (f *fleet) markOverloaded(r *replica) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, k := range r.ranks {
		k.member.Overloaded()
	}
}

// cacheReuse counts how many prompt tokens a rank has found in its prefix cache, and how many it has computed again.
type cacheReuse struct {
	// repeated counts the prompt tokens that had been computed before. missed counts how many of them a reply did not
	// report as cached.
	repeated, missed atomic.Int64
	// queried and hits are how much the server's own counters of cache lookups and cache hits have grown during the
	// job. The fleet's lock guards them.
	queried, hits float64
}

// follow adds the growth of a server's cache counters between two reports in a row. It skips a report in which they
// have fallen, because the server was started again.
func (u *cacheReuse) follow(before, now pool.Load) {
	if now.Queried >= before.Queried && now.Hits >= before.Hits {
		u.queried += now.Queried - before.Queried
		u.hits += now.Hits - before.Hits
	}
}

// recomputed returns how many prompt tokens the rank has computed again, although they could have come from its cache.
// Most servers put no count of cached tokens into their replies. Their own counters include other clients, so only the
// rate of hits is taken from them.
func (k *rank) recomputed() int64 {
	u := &k.reuse
	if k.replica.cached.Load() > 0 || u.queried == 0 {
		return u.missed.Load()
	}
	return max(0, u.repeated.Load()-int64(u.hits/u.queried*float64(k.prompted.Load())))
}
