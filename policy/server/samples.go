package server

import (
	"context"
	"fmt"
	"strconv"

	"focus/internal/blame"
	"focus/internal/sampler"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

const (
	// extraTokens is the length of a reply that only serves the test of samples. It clears one rare token.
	extraTokens = 80
	// maxExtraReplies ends a test whose evidence neither rises nor falls.
	maxExtraReplies = 100
	// manySuspects is how many replies must be in doubt at once to hold back all others. A sound server seldom has so many.
	manySuspects = 3
)

// replyChecker refuses replies that cannot come from the model. It has the checks that the dialect cannot make, because
// they need the model's folder or further requests.
type replyChecker struct {
	model  *localModel
	served *servedModel
	sender *sender
	pauser *pauser
	stats  *counters
	// trustSamples is [Config.TrustSamples].
	trustSamples bool
}

// checkReply has the checks that the dialect cannot make, because they need the model's folder or other replies.
func (c *replyChecker) checkReply(ctx context.Context, r *replica, o *dialect.Request, part dialect.Piece) error {
	if err := c.model.checkIDs(part, o); err != nil {
		return r.conn.BadReply(err)
	}
	if err := c.checkConstant(ctx, r, o, part); err != nil {
		return err
	}
	return c.checkSamples(ctx, r, o, part)
}

// checkSamples returns an error if r has drawn tokens that its own logprobs rule out. See invariant 18 of the package.
func (c *replyChecker) checkSamples(ctx context.Context, r *replica, o *dialect.Request, part dialect.Piece) error {
	if c.trustSamples || o.Score {
		return nil
	}
	e := sampler.Evidence{Below: sampler.RareBelow(c.model.idCount(), o.Sampling.Temperature, c.served.modeFor(r, o.Sampling))}
	// A server that has ended a part early may be paused, and would hold a further request. So the rest of
	// the reply takes up the evidence.
	e.Add(last(o.Earlier, extraTokens)...)
	e.Add(part.Logprobs...)
	if e.Proven() || e.Undecided() && part.Finish != rollout.FinishAbort {
		c.settleEvidence(ctx, r, *o, e)
	}
	// All replies of a broken sampler are wrong, also those whose tokens look right. On a busy server the proof
	// takes a while, and none of them may reach a trainer meanwhile.
	for r.suspects.Load() >= manySuspects && r.impossible.Load() == nil {
		if err := sleep(ctx, tick/10); err != nil {
			return err
		}
	}
	if err := r.impossible.Load(); err != nil {
		return err
	}
	return nil
}

// settleEvidence is for a reply that has left some evidence. Three impossible tokens in a short reply are no proof yet,
// and to sample it again would favour likely tokens. So the reply waits while further ones clear r or refuse it.
func (c *replyChecker) settleEvidence(ctx context.Context, r *replica, o dialect.Request, e sampler.Evidence) {
	r.suspects.Add(1)
	defer r.suspects.Add(-1)
	for n := 0; e.Undecided() && n < maxExtraReplies && r.impossible.Load() == nil; n++ {
		extra, err := c.sampleExtra(ctx, r, o, n)
		if err != nil {
			return // as in a pause; without a proof the reply counts
		}
		e.Add(extra.Logprobs...)
	}
	if e.Proven() {
		r.impossible.CompareAndSwap(nil, impossibleSamples(r, e))
	}
}

// sampleExtra returns the nth further reply to the prompt of o. A pause gives errReroute.
func (c *replyChecker) sampleExtra(ctx context.Context, r *replica, o dialect.Request, n int) (extra dialect.Piece, err error) {
	o.Sampling.Seed = rollout.DeriveSeed("extra reply", strconv.FormatInt(o.Sampling.Seed, 10), strconv.Itoa(n))
	o.Max = extraTokens
	if window := c.served.common.Load().Window; window > 0 {
		o.Max = min(o.Max, window-o.Prompt.Len())
	}
	err = c.sender.retryBriefly(ctx, func() error {
		if c.pauser.isBeginning() {
			return errReroute
		}
		extra, err = c.sender.send(ctx, r, r.probeResult.Load(), &o, c.sender.timeLimit(&o))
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
