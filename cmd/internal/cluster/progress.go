package cluster

import (
	"slices"

	"focus/internal/batch/rundir"
	"focus/policy"
)

// addCounts adds what a worker has counted beside its groups.
func addCounts(p, of *rundir.Progress) {
	p.Add(&of.Tally)
	p.Downloads.Add(of.Downloads)
	p.Rewrites += of.Rewrites
	p.Replies.Asked += of.Replies.Asked
	p.Replies.Replayed += of.Replies.Replayed
	p.Replies.Reused += of.Replies.Reused
	p.Replies.Unused += of.Replies.Unused
	for _, s := range of.Servers {
		sum := serverLike(p, s)
		sum.Requests += s.Requests
		sum.Failed += s.Failed
		sum.PromptTokens += s.PromptTokens
		sum.CachedTokens += s.CachedTokens
		sum.RecomputedTokens += s.RecomputedTokens
		sum.GeneratedTokens += s.GeneratedTokens
	}
}

// addLoad adds what a worker does now.
func addLoad(p, of *rundir.Progress) {
	p.InFlight += of.InFlight
	p.Waiting += of.Waiting
	p.Waited = max(p.Waited, of.Waited)
	for _, s := range of.Servers {
		serverLike(p, s).Open += s.Open
	}
}

// serverLike returns the line of a server, and adds one if only a worker knows it.
func serverLike(p *rundir.Progress, s policy.Server) *policy.Server {
	i := slices.IndexFunc(p.Servers, func(known policy.Server) bool { return known.URL == s.URL })
	if i < 0 {
		i = len(p.Servers)
		p.Servers = append(p.Servers, policy.Server{URL: s.URL, State: s.State, Version: s.Version})
	}
	return &p.Servers[i]
}
