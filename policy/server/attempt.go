package server

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/internal/dialect"
)

// attempter makes one attempt at a request of a rollout: it sends the request to the rank that the pool has chosen,
// checks the reply, and gives it a version.
type attempter struct {
	fleet     *fleet
	model     *localModel
	served    *servedModel
	sender    *sender
	pauser    *pauser
	checker   *replyChecker
	versioner *versioner
	teacher   *teacher
	flusher   *pictureFlusher
	stats     *counters
	// dialectName is the API that the configuration names; empty if each server is asked.
	dialectName string
	// echoFirst and echoEvery say which requests ask the server to send back its prompt; see [Config.EchoFirst].
	echoFirst, echoEvery int
}

// attempt sends a request of a rollout to one rank, once. It returns the checked reply, in which each span of tokens
// has the version of its weights.
func (a *attempter) attempt(ctx context.Context, k *rank, req *dialect.Request, limit time.Duration) (dialect.Piece, error) {
	r := k.replica
	s := r.probeResult.Load()
	if req.Prompt.HasPictures() {
		if err := checkPictureRoute(r, s, a.dialectName); err != nil {
			return dialect.Piece{}, err
		}
		if err := a.flusher.awaitFreshPictures(ctx, r); err != nil {
			return dialect.Piece{}, err
		}
	}
	if err := cmp.Or(s.checkRequest(req), a.served.checkTop(r, req.Sampling)); err != nil {
		return dialect.Piece{}, &policy.Error{Kind: policy.KindRefused, Server: r.conn.Name, Err: err}
	}
	w, pr, err := a.versioner.weightsBefore(ctx, r, limit)
	if err != nil {
		return dialect.Piece{}, err
	}
	a.stats.attempts.Add(1)
	n := r.requests.Add(1)
	started := time.Now()
	req.Rank = k.index
	req.Salt = a.served.salt(w)
	req.Unseeded = s.omitsSeeds
	req.Echo = !req.Score && a.wantsEcho(s, n)
	if req.Echo || req.Prompt.HasPictures() {
		a.stats.echoed.Add(1)
	}
	r.paused.Store(false) // a paused server refuses at once, but the first reply after a pause can take minutes
	part, err := a.sender.send(ctx, r, s, req, limit)
	if a.pauser.endedByPause(req, err) {
		// The policy itself has aborted the request, so this is no failure of the server and costs no retry.
		return part, errReroute
	}
	if dialect.LacksRank(err) && a.served.probed.Load() {
		// The server was started again with fewer ranks, between two health checks. Its next probe counts the ranks.
		a.fleet.eject(r, blame.Mark(blame.Gone, fmt.Errorf("no longer has its rank %d", k.index)))
		return part, &policy.Error{Kind: policy.KindServer, Server: r.conn.Name, Detail: fmt.Sprintf("the server has no rank %d", k.index)}
	}
	if err == nil {
		a.sender.noteReplyTime(time.Since(started))
		a.model.settleStop(&part, req)
		err = a.checker.checkReply(ctx, r, req, part)
	}
	if err != nil {
		if ctx.Err() == nil { // a rollout that was cancelled says nothing about the server
			a.fleet.countFailure(r, err)
		}
		return part, err
	}
	if req.Expand {
		return part, nil // the ids of an image are the same for all weights, and become no row
	}
	k.countReply(req, part)
	if w.training == nil {
		err = a.versioner.nameSpans(ctx, r, w, &part)
		// A hosted reply names its checkpoint, so no paid request needs to check the weights.
		if err == nil && a.teacher.isEnabled() && !s.hosted() {
			err = a.teacher.verifyWeights(ctx, k)
		}
		return part, err
	}
	// Under a trainer, a reply gets the version from before its request, and only with a proof. Otherwise a
	// server that has restarted would give rows of its first weights the version of, say, step 40.
	if err := a.versioner.verifyProof(ctx, r, pr, &part); err != nil {
		return part, err
	}
	a.served.setTrainerVersion(w, &part)
	return part, nil
}

// countReply counts a reply that has passed the checks.
func (k *rank) countReply(req *dialect.Request, part dialect.Piece) {
	k.prompted.Add(int64(req.Prompt.Len()))
	r := k.replica
	r.failureStreak.Store(0)
	r.prompted.Add(int64(req.Prompt.Len()))
	r.cached.Add(int64(max(0, part.Cached)))
	r.generated.Add(int64(len(part.IDs)))
}

// wantsEcho reports whether a server should send back the prompt of its nth request, so that it can be compared with
// the prompt that was sent.
func (a *attempter) wantsEcho(s *probeResult, n int64) bool {
	first, every := int64(a.echoFirst), int64(a.echoEvery)
	due := n <= first || every > 0 && (n-first)%every == 0
	// A server whose logprobs do not name the ids returns the sampled ids only together with the prompt.
	return s.Echo && (due || !s.NamesIDs)
}
