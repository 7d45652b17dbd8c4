package server

import (
	"sync/atomic"

	"focus/policy"
)

// counters are the counts of [Stats].
type counters struct {
	attempts, retried, echoed, badReplies, rescored, emptyAborts, continued atomic.Int64
}

// Stats counts requests since the policy was made.
type Stats struct {
	// Attempts counts the requests that were sent; Retried counts those that were
	// sent again after a failure.
	Attempts, Retried int64
	// Echoed counts the requests for which the server's prompt was compared with
	// the one that was sent.
	Echoed int64
	// BadReplies counts the replies that failed a check. Rescored counts the
	// replies whose ids the server had to score, because too many logprobs were
	// equal.
	BadReplies, Rescored int64
	// EmptyAborts counts the replies that the server aborted before the first id;
	// Continued counts those that it aborted later, so that another request
	// sampled the rest.
	EmptyAborts, Continued int64
}

// Stats returns the present counts.
func (p *Policy) Stats() Stats {
	c := p.stats
	return Stats{
		Attempts: c.attempts.Load(), Retried: c.retried.Load(), Echoed: c.echoed.Load(),
		BadReplies: c.badReplies.Load(), Rescored: c.rescored.Load(), EmptyAborts: c.emptyAborts.Load(), Continued: c.continued.Load(),
	}
}

// servers implements [Policy.Servers].
func (f *fleet) servers() []policy.Server {
	f.mu.Lock()
	defer f.mu.Unlock()
	servers := make([]policy.Server, 0, len(f.ledger.replicas))
	for _, r := range f.ledger.replicas {
		w, label := f.served.newest.Load(), r.observed.Name
		if w.training != nil && w.unproven(r) == nil {
			label = w.label
		}
		s := policy.Server{
			URL: r.conn.Name, Version: f.served.versionOf(w, label), Requests: r.requests.Load(), Failed: r.failed.Load(),
			Ejections: r.ejections, PromptTokens: r.prompted.Load(), CachedTokens: r.cached.Load(), GeneratedTokens: r.generated.Load(),
			Paused: r.paused.Load(),
		}
		if probed := r.probeResult.Load(); probed != nil {
			s.LoadUnknown = !probed.Load
		}
		var why error
		if s.State, why = f.ledger.state(r); why != nil {
			s.Reason = describeFailure(why).Error()
		}
		f.addRanks(&s, r)
		servers = append(servers, s)
	}
	return servers
}

// addRanks adds to s what each rank of r counts by itself. The caller holds the fleet's lock.
func (f *fleet) addRanks(s *policy.Server, r *replica) {
	present := f.presentRanks(r)
	if len(present) > 1 {
		s.Ranks = len(present)
	}
	for _, k := range r.ranks {
		s.RecomputedTokens += k.recomputed()
	}
	for _, k := range present {
		open, limit := k.member.Open()
		s.Open += open
		s.Limit = min(s.Limit+limit, int(f.allowedOpen.Load()))
		size, full := k.member.Cache()
		s.CacheSize += size
		s.CacheFull = s.CacheFull || full
		s.Waiting += k.load.Waiting
		s.KVCache = max(s.KVCache, k.load.Cache)
	}
}
