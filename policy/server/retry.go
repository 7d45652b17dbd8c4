package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"focus/internal/account"
	"focus/internal/backoff"
	"focus/internal/blame"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/internal/pool"
)

const (
	// timeoutIDs is the number of ids that GenerateTimeout is meant for.
	timeoutIDs = 4096
	// maxTimeouts is how often a request may run out of time. The last attempt has 32 times that of the first.
	maxTimeouts = 6
)

// retrier gets a good reply to a request from any replica. It waits for room in the pool, and repeats failed attempts.
type retrier struct {
	fleet     *fleet
	served    *servedModel
	attempter *attempter
	sender    *sender
	pauser    *pauser
	monitor   *monitor
	stats     *counters
	// retries is [Config.Retries], and backoff gives the wait before each retry.
	retries int
	backoff backoff.Doubling
}

// call is the state of one request over all its attempts.
type call struct {
	conv *conversation
	o    *dialect.Request
	// last is the rank that had the last attempt, and part is the reply to that attempt.
	last *pool.Member[*rank]
	part dialect.Piece
	// sent counts the attempts, and timeouts counts the attempts that ran out of time.
	sent, timeouts int
}

// request returns a good reply and the replica that gave it.
func (re *retrier) request(ctx context.Context, conv *conversation, o *dialect.Request) (dialect.Piece, *replica, error) {
	o.Session = policy.OriginOf(ctx).Session
	c := call{conv: conv, o: o}
	if err := blame.Await(ctx, func() error { return re.retry(ctx, &c) }); err != nil {
		return dialect.Piece{}, nil, cmp.Or(ctx.Err(), explainPictures(o, err))
	}
	return c.part, c.last.Server.replica, nil
}

// retry sends the request until there is a good reply, a permanent error, or no retry left.
func (re *retrier) retry(ctx context.Context, c *call) error {
	for retries := 0; ; retries++ {
		err := re.once(ctx, c)
		if c.mayRetry(err) && re.otherRankWorks(c) {
			err = re.once(ctx, c) // another rank needs no backoff
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		if !c.mayRetry(err) || retries >= re.retries {
			return re.giveUp(ctx, c, err)
		}
		if err := re.backoff.Wait(ctx, retries, dialect.RetryAfter(err)); err != nil {
			return err
		}
	}
}

// mayRetry reports whether another attempt could end differently.
func (c *call) mayRetry(err error) bool {
	if kind := kindOf(err); kind == "" || kind == policy.KindRefused {
		return false
	}
	return c.timeouts < maxTimeouts && blame.Of(err) != blame.Job && !errors.Is(err, blame.ErrStillGone)
}

// otherRankWorks reports whether the pool has another rank than that of the last attempt.
func (re *retrier) otherRankWorks(c *call) bool {
	if re.fleet.pool.Len() == 1 {
		return c.last != nil && !re.fleet.works(c.last.Server.replica)
	}
	return re.fleet.pool.Len() > 1
}

// once waits for a replica and sends the request to it.
func (re *retrier) once(ctx context.Context, c *call) error {
	for {
		if err := re.awaitReplica(ctx, c); err != nil {
			return err
		}
		err := re.pauser.outsidePause(ctx, func() (err error) {
			c.part, err = re.attempter.attempt(ctx, c.last.Server, c.o, re.sender.timeLimit(c.o)<<c.timeouts)
			return err
		})
		c.release(err)
		if errors.Is(err, errReroute) {
			continue
		}
		c.sent++
		if c.sent > 1 {
			re.stats.retried.Add(1)
		}
		if kindOf(err) == policy.KindTimeout {
			c.timeouts++
		}
		return err
	}
}

// awaitReplica waits until a replica is up and has room for the request.
func (re *retrier) awaitReplica(ctx context.Context, c *call) error {
	defer account.Begin(ctx, account.Held).End()
	return blame.Await(ctx, func() error { return re.acquire(ctx, c) })
}

func (re *retrier) acquire(ctx context.Context, c *call) error {
	m, err := c.conv.Acquire(ctx, pool.Request[*rank]{Prompt: c.o.Prompt, Max: c.o.Max, Avoid: c.last})
	if errors.Is(err, pool.ErrEmpty) {
		return re.fleet.noReplicaError()
	}
	c.last = m
	return err
}

// giveUp returns the last error with its verdict. If the replica turns out to be down, the error
// was not the fault of this request.
func (re *retrier) giveUp(ctx context.Context, c *call, err error) error {
	e, ok := errors.AsType[*policy.Error](err)
	if !ok {
		return err
	}
	if c.sent > 1 {
		// e must not change: all requests that have waited for one query of the weights have it.
		err = fmt.Errorf("%w (after %d attempts)", err, c.sent)
	}
	// The rollout is not lost if its replica is down: the request then waits for a server like any other.
	mayBeDown := blame.Of(err) == blame.Infrastructure && e.Kind != policy.KindBadReply || e.Status == http.StatusNotFound
	switch {
	case mayBeDown && re.served.probed.Load() && re.lastIsUnhealthy(ctx, c):
		return blame.Mark(blame.Gone, err)
	case e.Kind == policy.KindTimeout, e.Kind == policy.KindAborted:
		return blame.Mark(blame.Outage, err) // long replies meet these more often, so they must not be lost
	}
	return err
}

// lastIsUnhealthy checks the replica of the last attempt, but not during a pause.
func (re *retrier) lastIsUnhealthy(ctx context.Context, c *call) (unhealthy bool) {
	cancelled := re.pauser.betweenPauses(ctx, func(ctx context.Context) { unhealthy = !re.monitor.healthy(ctx, c.last.Server.replica) })
	return unhealthy || cancelled != nil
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
