package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"strconv"
	"time"

	"focus/internal/blame"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// attempt sends a request of a rollout to one rank, once. The spans of the part have versions.
func (p *Policy) attempt(ctx context.Context, k *rank, o *dialect.Request, limit time.Duration) (dialect.Piece, error) {
	r := k.replica
	s := r.probeResult.Load()
	if o.Prompt.HasPictures() {
		if err := p.checkPictureRoute(r, s); err != nil {
			return dialect.Piece{}, err
		}
		if err := p.awaitFreshPictures(ctx, r); err != nil {
			return dialect.Piece{}, err
		}
	}
	if err := s.checkRequest(o); err != nil {
		return dialect.Piece{}, &policy.Error{Kind: policy.KindRefused, Server: r.conn.Name, Err: err}
	}
	w, pr, err := p.weightsBefore(ctx, r, limit)
	if err != nil {
		return dialect.Piece{}, err
	}
	p.stats.attempts.Add(1)
	n := r.requests.Add(1)
	started := time.Now()
	o.Rank = k.index
	o.Salt = p.salt(w)
	o.Unseeded = s.omitsSeeds
	o.Echo = !o.Score && p.wantsEcho(s, n)
	if o.Echo || o.Prompt.HasPictures() {
		p.stats.echoed.Add(1)
	}
	r.paused.Store(false) // a refusal comes at once, but the first reply after a pause can take minutes
	part, err := p.send(ctx, r, s, o, limit)
	if p.endedByPause(o, err) {
		// The policy has aborted it itself, so it is no failure of the server and costs no retry.
		return part, errReroute
	}
	if dialect.LacksRank(err) && p.watching.Load() {
		// It was started again with fewer ranks, between two health checks. Its next probe counts them.
		p.eject(r, blame.Mark(blame.Gone, fmt.Errorf("no longer has its rank %d", k.index)))
		return part, &policy.Error{Kind: policy.KindServer, Server: r.conn.Name, Detail: fmt.Sprintf("the server has no rank %d", k.index)}
	}
	if err == nil {
		if took := int64(time.Since(started)); took > p.slowest.Load() {
			p.slowest.Store(took)
		}
		p.settleStop(&part, o)
		err = p.checkReply(ctx, r, o, part)
	}
	if err != nil {
		if ctx.Err() == nil { // a rollout that was cancelled says nothing about the server
			p.countFailure(r, err)
		}
		return part, err
	}
	if o.Expand {
		return part, nil // it is the same for all weights, and becomes no row
	}
	k.countReply(o, part)
	if w.training == nil {
		err = p.nameSpans(ctx, r, w, &part)
		if err == nil && p.isTeacher() {
			err = p.verifyTeacher(ctx, k)
		}
		return part, err
	}
	// Under a trainer, a reply gets the version from before its request, and only with a proof. Otherwise a
	// server that has restarted would give rows of its first weights the version of, say, step 40.
	if err := p.verifyProof(ctx, r, pr, &part); err != nil {
		return part, err
	}
	p.setTrainerVersion(w, &part)
	return part, nil
}

// checkRequest refuses sampling parameters that the server would change or fail on.
func (s *probeResult) checkRequest(o *dialect.Request) error {
	if accepts := s.id.Dialect.Accepts; accepts != nil {
		if err := accepts(o.Sampling); err != nil {
			return err
		}
	}
	if o.Score {
		return nil // the dialect gives such a request the top-k that it needs
	}
	return s.checkTopK(o.Sampling)
}

// endedByPause reports whether err comes from the abort with which a pause begins.
func (p *Policy) endedByPause(o *dialect.Request, err error) bool {
	kind := kindOf(err)
	// A request for scores that was aborted has too few of them, which looks like a bad reply.
	aborted := kind == policy.KindAborted || o.Score && kind == policy.KindBadReply
	return aborted && p.pausing.Load() > 0
}

// checkReply has the checks that the dialect cannot make, because they need the model's folder or other replies.
func (p *Policy) checkReply(ctx context.Context, r *replica, o *dialect.Request, part dialect.Piece) error {
	if err := p.checkIDs(part, o); err != nil {
		return r.conn.BadReply(err)
	}
	if err := p.checkConstant(ctx, r, o, part); err != nil {
		return err
	}
	return p.checkSamples(ctx, r, o, part)
}

// countReply counts a reply that has passed the checks.
func (k *rank) countReply(o *dialect.Request, part dialect.Piece) {
	k.prompted.Add(int64(o.Prompt.Len()))
	r := k.replica
	r.failureStreak.Store(0)
	r.prompted.Add(int64(o.Prompt.Len()))
	r.cached.Add(int64(max(0, part.Cached)))
	r.generated.Add(int64(len(part.IDs)))
}

// wantsEcho says whether a server should return the prompt of its nth request.
func (p *Policy) wantsEcho(s *probeResult, n int64) bool {
	first, every := int64(p.cfg.EchoFirst), int64(p.cfg.EchoEvery)
	due := n <= first || every > 0 && (n-first)%every == 0
	// A server whose logprobs do not name the ids returns the sampled ids only together with the prompt.
	return s.Echo && (due || !s.NamesIDs)
}

// countFailure counts a failed attempt, and ejects a replica that cannot be reached.
func (p *Policy) countFailure(r *replica, err error) {
	if dialect.IsPaused(err) {
		// It is neither broken nor full, so it keeps its limit. The streak takes it out of the pool if others work.
		r.paused.Store(true)
		r.failureStreak.Add(1)
		return
	}
	r.failed.Add(1)
	switch kindOf(err) {
	case policy.KindRefused:
		return // the fault is in the request, not in the server
	case policy.KindAborted:
		p.stats.emptyAborts.Add(1)
		return
	case policy.KindBadReply:
		p.stats.badReplies.Add(1)
	case policy.KindOverloaded:
		p.markOverloaded(r)
	}
	r.failureStreak.Add(1)
	if neverSent(err) {
		p.eject(r, explain(err))
	}
}

// send sends a request under a new id. If it may still be running afterwards, it is aborted.
func (p *Policy) send(ctx context.Context, r *replica, s *probeResult, o *dialect.Request, limit time.Duration) (dialect.Piece, error) {
	p.fillRequest(ctx, s, o)
	limited, cancel := context.WithTimeout(ctx, cmp.Or(limit, math.MaxInt64))
	defer cancel()
	r.running.Store(o.ID, cancel)
	defer r.running.Delete(o.ID)
	part, err := s.id.Dialect.Send(limited, r.conn, s.withoutDeadlyStops(o))
	if kindOf(err) == policy.KindUnreachable && !neverSent(err) {
		p.abort(r, s, o.ID)
		if ctx.Err() == nil && errors.Is(limited.Err(), context.DeadlineExceeded) {
			return part, &policy.Error{Kind: policy.KindTimeout, Server: r.conn.Name,
				Detail: fmt.Sprintf("no reply within generate_timeout (%s), which gave this attempt %s", p.cfg.GenerateTimeout, limit.Round(time.Millisecond))}
		}
	}
	if err == nil && part.Finish == rollout.FinishAbort {
		// The ids so far are good, and Generate continues them. If the policy did not ask for the abort, somebody
		// else may have paused the server for an update.
		if p.pausing.Load() == 0 {
			r.aborted.Store(true)
		}
		if len(part.IDs) == 0 {
			err = &policy.Error{Kind: policy.KindAborted, Server: r.conn.Name, Status: http.StatusOK, Detail: "the server aborted the reply before its first id"}
		}
	}
	return part, err
}

// fillRequest gives a request a new id, and the names that its server knows.
func (p *Policy) fillRequest(ctx context.Context, s *probeResult, o *dialect.Request) {
	o.Model = s.id.Model
	o.Adapter = s.id.Adapter
	o.Priority = p.cfg.Priority
	o.Experts = p.experts
	o.NeedsTopK = s.masks
	o.NamesRank = s.ranks() > 1
	if o.Prompt.HasPictures() {
		o.Echo = true // a server answers 200 to most mistakes with pictures, and only its prompt shows them
		o.Mark = p.pictures.mark
		o.PictureSalt = p.pictureSalt()
	}
	o.ID = p.nonce + "-" + strconv.FormatInt(p.attempts.Add(1), 36)
	if name := policy.OriginOf(ctx).Request; name != "" {
		o.ID = name + "-" + o.ID
	}
}

const (
	// abortTimeout is the time limit of an abort request. Most servers already stop a request when its
	// connection closes; the abort request is for the others.
	abortTimeout = 2 * time.Second
	// maxAborts limits the connections for abort requests.
	maxAborts = 32
)

// abort tells a server in the background to stop an attempt, if it has a route for that.
func (p *Policy) abort(r *replica, s *probeResult, id string) {
	if s.Abort != "" {
		p.sendAbort(r.conn, s.Abort, s.id.Dialect.AbortBody(id))
	}
}

// sendAbort sends an abort request in the background.
func (p *Policy) sendAbort(c *dialect.Conn, path string, body any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.life.Err() != nil {
		return
	}
	p.aborts.Add(1)
	p.spawn(func() {
		defer p.aborts.Add(-1)
		ctx, cancel := context.WithTimeout(context.Background(), abortTimeout)
		defer cancel()
		p.aborting <- struct{}{}
		_ = c.WithKey(os.Getenv(p.cfg.AdminKeyEnv)).Call(ctx, path, body, nil) // nothing more can be done
		<-p.aborting
	})
}
