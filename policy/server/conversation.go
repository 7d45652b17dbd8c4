package server

import (
	"context"
	"sync/atomic"

	"focus/internal/kvslot"
	"focus/policy"
	"focus/policy/internal/pool"
)

type conversation = pool.Conversation[*rank]

// conversation returns that of the rollout of ctx, or a new one. The caller gives it to [kvslot.Keep].
func (p *Policy) conversation(ctx context.Context) *conversation {
	held := kvslot.Take(ctx)
	if c, ok := held.(*conversation); ok && c.Of(p.pool) {
		return c
	}
	if held != nil {
		held.End()
	}
	return p.pool.BeginRow(taskAndRow(policy.OriginOf(ctx)))
}

// taskAndRow returns the name of a request's group, and the name that its task has in every epoch.
func taskAndRow(o policy.Origin) (task, row string) {
	// A teacher's request names only its group, and says nothing about the length of the task's rollouts.
	if o.Key == "" {
		return o.Session, ""
	}
	return o.Key, o.Session
}

// release tells the pool how an attempt has ended, and counts the prompt tokens that were not new.
func (c *call) release(err error) {
	if err != nil || c.o.Score || c.o.Expand {
		// None of these is a usual reply, so they must not change what the pool expects of replies and of the cache.
		c.conv.Release(pool.Reply{})
		return
	}
	reply := pool.Reply{Tokens: len(c.part.IDs), Cached: c.part.Cached}
	k := c.last.Server
	if k.replica.cached.Load() > 0 {
		reply.Cached = max(0, reply.Cached) // vLLM leaves out a count of 0
	}
	if len(c.part.Spans) > 0 {
		reply.Version = c.part.Spans[0].Version
	}
	repeated := c.conv.Release(reply)
	k.reuse.repeated.Add(int64(repeated))
	if reply.Cached >= 0 {
		k.reuse.missed.Add(int64(max(0, repeated-reply.Cached)))
	}
}

// reuse counts how well a rank's prefix cache has served.
type reuse struct {
	// repeated counts the prompt tokens that had been computed before, and missed those of them that a
	// reply did not report as cached.
	repeated, missed atomic.Int64
	// queried and hits are the growth of the server's own counters. Policy.mu guards them.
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
