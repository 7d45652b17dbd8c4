package server

import (
	"context"
	"fmt"
	"strconv"

	"focus/internal/client/sampler"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

const (
	// extraTokens is the length of an extra reply that only serves to test a sampler. That many ordinary tokens
	// outweigh one very unlikely token.
	extraTokens = 80
	// maxExtraReplies limits the extra replies in a test of a sampler, in case the evidence neither rises nor falls.
	maxExtraReplies = 100
	// manyUndecided is how many replies of a replica must wait for a test of its sampler before all its other replies
	// wait too. A sound server seldom has so many at once.
	manyUndecided = 3
)

// replyChecker refuses replies that cannot come from the model. It has the checks that the dialect cannot make, because
// they need the model's folder or further requests.
type replyChecker struct {
	model  *localModel
	served *servedModel
	sender *sender
	pauser *pauser
	stats  *counters
	// trustSamples turns off the test of whether a reply's tokens can have been sampled with its logprobs.
	trustSamples bool
}

// checkReply checks the ids of a reply, its logprobs, and whether the ids can have been sampled with those logprobs.
func (c *replyChecker) checkReply(ctx context.Context, r *replica, req *dialect.Request, part dialect.Piece) error {
	if err := c.model.checkIDs(part, req); err != nil {
		return r.conn.BadReply(err)
	}
	if err := c.checkConstant(ctx, r, req, part); err != nil {
		return err
	}
	return c.checkSamples(ctx, r, req, part)
}

// checkSamples returns an error if a replica has sampled tokens that its own logprobs rule out. See rule 18 of the
// package.
func (c *replyChecker) checkSamples(ctx context.Context, r *replica, req *dialect.Request, part dialect.Piece) error {
	if c.trustSamples || req.Score {
		return nil
	}
	e := sampler.Evidence{Below: sampler.RareBelow(c.model.idCount(), req.Sampling.Temperature, c.served.modeFor(r, req.Sampling))}
	// A server that has ended a part early may be paused, and would hold a further request. So such a part gets no
	// extra replies, and its last logprobs count again as evidence in the next part.
	e.Add(lastN(req.Earlier, extraTokens)...)
	e.Add(part.Logprobs...)
	if e.Proven() || e.Undecided() && part.Finish != rollout.FinishAbort {
		c.settleEvidence(ctx, r, *req, e)
	}
	// All replies of a broken sampler are wrong, also those whose tokens look right. On a busy server the proof
	// takes a while. So while many replies are being tested, the replica's other replies wait too.
	for r.undecidedReplies.Load() >= manyUndecided && r.samplerError.Load() == nil {
		if err := sleep(ctx, pollInterval/10); err != nil {
			return err
		}
	}
	if err := r.samplerError.Load(); err != nil {
		return err
	}
	return nil
}

// settleEvidence decides about a reply with tokens that are too unlikely for their logprobs. Three such tokens in a
// short reply are no proof yet, and to sample the reply again would favour likely tokens. So the reply waits while
// further replies clear its replica or prove its sampler wrong.
func (c *replyChecker) settleEvidence(ctx context.Context, r *replica, req dialect.Request, e sampler.Evidence) {
	r.undecidedReplies.Add(1)
	defer r.undecidedReplies.Add(-1)
	for n := 0; e.Undecided() && n < maxExtraReplies && r.samplerError.Load() == nil; n++ {
		extra, err := c.sampleExtra(ctx, r, req, n)
		if err != nil {
			return // a pause or a failure ends the test, and a reply counts unless the sampler is proven wrong
		}
		e.Add(extra.Logprobs...)
	}
	if e.Proven() {
		r.samplerError.CompareAndSwap(nil, impossibleSamples(r, e))
	}
}

// sampleExtra samples the nth extra reply to the prompt of a request, to test the sampler. It returns errReroute if a
// pause gets in the way.
func (c *replyChecker) sampleExtra(ctx context.Context, r *replica, req dialect.Request, n int) (extra dialect.Piece, err error) {
	req.Sampling.Seed = rollout.DeriveSeed("extra reply", strconv.FormatInt(req.Sampling.Seed, 10), strconv.Itoa(n))
	req.Max = extraTokens
	if window := c.served.common.Load().Window; window > 0 {
		req.Max = min(req.Max, window-req.Prompt.Len())
	}
	err = c.sender.retryBriefly(ctx, func() error {
		if c.pauser.isBeginning() {
			return errReroute
		}
		extra, err = c.sender.send(ctx, r, r.probeResult.Load(), &req, c.sender.timeLimit(&req))
		if extra.Finish == rollout.FinishAbort {
			return errReroute
		}
		return err
	})
	return extra, err
}

func impossibleSamples(r *replica, e sampler.Evidence) *policy.Error {
	err := fmt.Errorf("%w: %s; %s. If it forces tokens on purpose, set policy.trust_samples: true", sampler.ErrImpossible, e.String(), sampler.CureDrafts)
	return &policy.Error{Kind: policy.KindBadReply, Server: r.conn.Name, Err: blame.Mark(blame.Job, err)}
}
