package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"focus/policy/internal/dialect"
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
	// load is its last report. Policy.mu guards it.
	load pool.Load
}

// ranks returns the number of data-parallel ranks among which requests choose.
func (s *probeResult) ranks() int { return max(1, s.id.Ranks) }

// ranksOf returns the first n ranks of r, and adds those that it lacks. The caller holds p.mu.
func (p *Policy) ranksOf(r *replica, n int) []*rank {
	for len(r.ranks) < n {
		k := &rank{replica: r, index: len(r.ranks), identity: identityCheck{lock: make(chan struct{}, 1)}}
		k.member = p.pool.Member(k)
		r.ranks = append(r.ranks, k)
	}
	return r.ranks[:n]
}

// presentRanks returns the ranks that the last probe of r has found. The caller holds p.mu.
func (p *Policy) presentRanks(r *replica) []*rank { return p.ranksOf(r, r.probeResult.Load().ranks()) }

// setUp gives work to the ranks of r. It returns the ranks that r had before a restart, and has no more.
// The caller holds p.mu.
func (p *Policy) setUp(r *replica, s *probeResult) (gone []*rank) {
	for _, k := range p.ranksOf(r, s.ranks()) {
		if s.id.NoPrefixCache && !s.id.Offloads {
			k.member.Uncached()
		}
		k.member.Up(cmp.Or(p.cfg.Connections, s.limit()), s.id.Cache)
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
func (p *Policy) openRequests(r *replica) (sum int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range r.ranks {
		open, _ := k.member.Open()
		sum += open
	}
	return sum
}

// markOverloaded lowers the limits of all ranks of r. A status 429 or 503 does not say which of them is full.
func (p *Policy) markOverloaded(r *replica) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range r.ranks {
		k.member.Overloaded()
	}
}

// loadOfEach returns one load for each rank, from those that the server has reported.
func (s *probeResult) loadOfEach(reported []pool.Load) []pool.Load {
	loads := make([]pool.Load, s.ranks())
	copy(loads, reported)
	if len(loads) == 1 {
		loads[0] = dialect.Sum(reported)
	}
	for i := range loads {
		loads[i].Offloads = loads[i].Offloads || s.id.Offloads
	}
	return loads
}

// probesAtOnce limits the connections for the probe of one server's ranks.
const probesAtOnce = 16

// otherRanks makes sure that each rank answers, and has the weights of the first. The other steps of the
// probe ask only that one.
func (b *probe) otherRanks(ctx context.Context) error {
	errs := make([]error, b.ranks())
	var group errgroup.Group
	group.SetLimit(probesAtOnce)
	for i := 1; i < b.ranks(); i++ {
		group.Go(func() error {
			errs[i] = b.checkRank(ctx, i)
			return errs[i]
		})
	}
	err := group.Wait()
	if slices.ContainsFunc(errs, dialect.LacksRank) {
		// It reports ranks that a request cannot name, as when a proxy joins the metrics of several servers.
		// So it counts as one server that chooses by itself, like a router.
		b.id.Ranks = 1
		b.id.Cache = 0
		b.hidesRanks = true
		return nil
	}
	return err
}

func (b *probe) checkRank(ctx context.Context, index int) error {
	o := b.greedy(1)
	if b.Score {
		o = scoring(b.fixedText)
	}
	o.Rank = index
	got, err := b.ask(ctx, o)
	if err != nil || !b.Score {
		return err
	}
	// All ranks have one label, so the rows of this one would get the version of other weights.
	if d := distance(got.Logprobs[1:], b.Loaded.Logprobs); d > maxRoundingDistance {
		return fmt.Errorf("its rank %d has other weights than its rank 0: the logprobs of a fixed text differ by %.2f on average; load the checkpoint again", index, d)
	}
	return nil
}
