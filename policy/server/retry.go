package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/internal/host/account"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/policy/internal/pool"
)

const (
	// timeoutIDs is the length of a reply, in ids, for which [Config.GenerateTimeout] is the time limit. A longer
	// reply gets more time.
	timeoutIDs = 4096
	// maxTimeouts is how often a request may run out of time. The limit doubles each time, so the last attempt gets 32
	// times as long as the first.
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
	// retries is how often a failed request is sent again, and backoff gives the wait before each retry.
	retries int
	backoff backoff.Doubling
}

// requestState is the state of one request over all its attempts.
type requestState struct {
	conv *conversation
	req  *dialect.Request
	// last is the rank that had the last attempt, and part is the reply to that attempt.
	last *pool.Member[*rank]
	part dialect.Piece
	// sent counts the attempts, and timeouts counts the attempts that ran out of time.
	sent, timeouts int
}

// request returns a good reply and the replica that gave it.
func (re *retrier) request(ctx context.Context, conv *conversation, req *dialect.Request) (dialect.Piece, *replica, error) {
	req.Session = policy.OriginOf(ctx).Session
	c := requestState{conv: conv, req: req}
	if err := re.pauser.awaitServer(ctx, func() error { return re.retry(ctx, &c) }); err != nil {
		return dialect.Piece{}, nil, cmp.Or(ctx.Err(), explainPictures(req, err))
	}
	return c.part, c.last.Server.replica, nil
}

// retry sends the request until there is a good reply, a permanent error, or no retry left.
func (re *retrier) retry(ctx context.Context, c *requestState) error {
	for retries := 0; ; retries++ {
		err := re.attemptOnce(ctx, c)
		if c.mayRetry(err) && re.otherRankWorks(c) {
			err = re.attemptOnce(ctx, c) // another rank needs no backoff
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
func (c *requestState) mayRetry(err error) bool {
	if kind := kindOf(err); kind == "" || kind == policy.KindRefused {
		return false
	}
	return c.timeouts < maxTimeouts && blame.Of(err) != blame.Job && !errors.Is(err, blame.ErrStillGone)
}

// otherRankWorks reports whether the pool has a rank other than the one that had the last attempt.
func (re *retrier) otherRankWorks(c *requestState) bool {
	if re.fleet.pool.Len() == 1 {
		return c.last != nil && !re.fleet.works(c.last.Server.replica)
	}
	return re.fleet.pool.Len() > 1
}

// attemptOnce waits for a replica and makes one attempt on it. If a pause or a change of weights cuts the attempt off, it is
// made again and does not count.
func (re *retrier) attemptOnce(ctx context.Context, c *requestState) error {
	for {
		if err := re.awaitReplica(ctx, c); err != nil {
			return err
		}
		err := re.pauser.outsidePause(ctx, func() (err error) {
			c.part, err = re.attempter.attempt(ctx, c.last.Server, c.req, re.sender.timeLimit(c.req)<<c.timeouts)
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
func (re *retrier) awaitReplica(ctx context.Context, c *requestState) error {
	defer account.Begin(ctx, account.Held).End()
	return re.pauser.awaitServer(ctx, func() error { return re.acquire(ctx, c) })
}

func (re *retrier) acquire(ctx context.Context, c *requestState) error {
	m, err := c.conv.Acquire(ctx, pool.Request[*rank]{Prompt: c.req.Prompt, Max: c.req.Max, Avoid: c.last})
	if errors.Is(err, pool.ErrEmpty) {
		return re.fleet.noReplicaError()
	}
	c.last = m
	return err
}

// giveUp returns the error of the last attempt, marked with who is to blame. If the replica turns out to be down, the
// request is not at fault, and may wait for a server.
func (re *retrier) giveUp(ctx context.Context, c *requestState, err error) error {
	e, ok := errors.AsType[*policy.Error](err)
	if !ok {
		return err
	}
	if c.sent > 1 {
		// The error is wrapped and not changed, because all requests that have waited for one query of the weights
		// share it.
		err = fmt.Errorf("%w (after %d attempts)", err, c.sent)
	}
	// The rollout is not lost if its replica is down: the request then waits for a server like any other.
	mayBeDown := blame.Of(err) == blame.Infrastructure && e.Kind != policy.KindBadReply || e.Status == http.StatusNotFound
	switch {
	case mayBeDown && re.served.probed.Load() && re.lastIsUnhealthy(ctx, c):
		return blame.Mark(blame.Gone, err)
	case e.Kind == policy.KindTimeout, e.Kind == policy.KindAborted:
		return blame.Mark(blame.Outage, err) // these errors hit long replies more often, so dropping them would bias the data
	}
	return err
}

// lastIsUnhealthy checks the health of the replica that had the last attempt. It waits while there is a pause, and a
// check that was cancelled counts as failed.
func (re *retrier) lastIsUnhealthy(ctx context.Context, c *requestState) (unhealthy bool) {
	cancelled := re.pauser.betweenPauses(ctx, c.last.Server.replica, func(ctx context.Context) { unhealthy = !re.monitor.healthy(ctx, c.last.Server.replica) })
	return unhealthy || cancelled != nil
}

// release tells the pool how an attempt has ended, and counts the prompt tokens that were not new.
func (c *requestState) release(err error) {
	if err != nil || c.req.Score || c.req.Expand {
		// A failure, a score and the ids of an image are no usual replies, so they must not change what the pool
		// expects of replies and of the cache.
		c.conv.Release(pool.Reply{})
		return
	}
	reply := pool.Reply{Tokens: len(c.part.IDs), Cached: c.part.Cached}
	k := c.last.Server
	if k.replica.cached.Load() > 0 {
		reply.Cached = max(0, reply.Cached) // vLLM leaves out the count of cached tokens if it is 0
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
