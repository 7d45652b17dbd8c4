package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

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

// call is one request with all its attempts.
type call struct {
	*Policy
	conv           *conversation
	o              *dialect.Request
	last           *pool.Member[*rank] // it had the last attempt
	sent, timeouts int
	part           dialect.Piece
}

// request returns a good reply and the replica that gave it.
func (p *Policy) request(ctx context.Context, conv *conversation, o *dialect.Request) (dialect.Piece, *replica, error) {
	o.Session = policy.OriginOf(ctx).Session
	c := call{Policy: p, conv: conv, o: o}
	if err := blame.Await(ctx, func() error { return c.retry(ctx) }); err != nil {
		return dialect.Piece{}, nil, cmp.Or(ctx.Err(), explainPictures(o, err))
	}
	return c.part, c.last.Server.replica, nil
}

// retry sends the request until there is a good reply, a permanent error, or no retry left.
func (c *call) retry(ctx context.Context) error {
	wait := backoff.Doubling{First: c.cfg.Backoff, Longest: c.cfg.BackoffMax}
	for retries := 0; ; retries++ {
		err := c.once(ctx)
		if c.mayRetry(err) && c.otherRankWorks() {
			err = c.once(ctx) // another rank needs no backoff
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		if !c.mayRetry(err) || retries >= c.cfg.Retries {
			return c.giveUp(ctx, err)
		}
		if err := wait.Wait(ctx, retries, dialect.RetryAfter(err)); err != nil {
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
func (c *call) otherRankWorks() bool {
	if c.pool.Len() == 1 {
		return c.last != nil && !c.works(c.last.Server.replica)
	}
	return c.pool.Len() > 1
}

// once waits for a replica and sends the request to it.
func (c *call) once(ctx context.Context) error {
	for {
		if err := c.awaitReplica(ctx); err != nil {
			return err
		}
		err := c.sending.Pass(ctx, func() (err error) {
			c.part, err = c.attempt(ctx, c.last.Server, c.o, c.timeLimit(c.o)<<c.timeouts)
			return err
		})
		c.release(err)
		if errors.Is(err, errReroute) {
			continue
		}
		c.sent++
		if c.sent > 1 {
			c.stats.retried.Add(1)
		}
		if kindOf(err) == policy.KindTimeout {
			c.timeouts++
		}
		return err
	}
}

// awaitReplica waits until a replica is up and has room for the request.
func (c *call) awaitReplica(ctx context.Context) error {
	defer account.Begin(ctx, account.Held).End()
	return blame.Await(ctx, func() error { return c.acquire(ctx) })
}

func (c *call) acquire(ctx context.Context) error {
	m, err := c.conv.Acquire(ctx, pool.Request[*rank]{Prompt: c.o.Prompt, Max: c.o.Max, Avoid: c.last})
	if errors.Is(err, pool.ErrEmpty) {
		return c.noReplicaError()
	}
	c.last = m
	return err
}

// giveUp returns the last error with its verdict. If the replica turns out to be down, the error
// was not the fault of this request.
func (c *call) giveUp(ctx context.Context, err error) error {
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
	case mayBeDown && c.watching.Load() && c.lastIsUnhealthy(ctx):
		return blame.Mark(blame.Gone, err)
	case e.Kind == policy.KindTimeout, e.Kind == policy.KindAborted:
		return blame.Mark(blame.Outage, err) // long replies meet these more often, so they must not be lost
	}
	return err
}

// lastIsUnhealthy checks the replica of the last attempt, but not during a pause.
func (c *call) lastIsUnhealthy(ctx context.Context) (unhealthy bool) {
	cancelled := c.betweenPauses(ctx, func(ctx context.Context) { unhealthy = !c.healthy(ctx, c.last.Server.replica) })
	return unhealthy || cancelled != nil
}

// timeLimit returns the time for a first attempt; 0 is no limit. It grows with the length that the
// reply may have, and with the time that other replies took.
func (p *Policy) timeLimit(o *dialect.Request) time.Duration {
	if p.cfg.GenerateTimeout == 0 {
		return 0
	}
	limit := float64(p.cfg.GenerateTimeout) * max(1, float64(o.Max)/timeoutIDs)
	return time.Duration(min(max(limit, 2*float64(p.slowest.Load())), math.MaxInt64>>maxTimeouts))
}

// retryBriefly calls try again soon after an error that may pass. It is for short requests to one
// replica, and does not wait for one that is not there.
func (p *Policy) retryBriefly(ctx context.Context, try func() error) error {
	wait := backoff.Doubling{First: p.cfg.Backoff / 25, Longest: p.cfg.Backoff / 2}
	for retries := 0; ; retries++ {
		err := try()
		kind := kindOf(err)
		permanent := kind == "" || kind == policy.KindRefused || neverSent(err) || errors.Is(err, context.DeadlineExceeded)
		if permanent || retries >= min(p.cfg.Retries, 8) || wait.Wait(ctx, retries, 0) != nil {
			return err
		}
	}
}

// kindOf returns "" for an error that is not that of a request.
func kindOf(err error) policy.Kind {
	if e, ok := errors.AsType[*policy.Error](err); ok {
		return e.Kind
	}
	return ""
}

// neverSent reports whether no connection could be made.
func neverSent(err error) bool { return blame.OfConnection(err) == blame.Gone }
