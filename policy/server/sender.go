package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"focus/internal/fault/backoff"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// sender sends a request to one replica, without the pool. It gives the request an id and a time limit, and aborts it if
// the server may still be running it.
type sender struct {
	model   *localModel
	served  *servedModel
	aborter *aborter
	pauser  *pauser
	// The next four fields are copies of the settings with the same names in [Config].
	priority, retries        int
	generateTimeout, backoff time.Duration

	// nonce is a random text that keeps the request ids of this policy apart from the ids of other clients.
	nonce string
	// lastID is the number in the last request id.
	lastID atomic.Int64
	// slowest is the longest time that a good reply has taken, in nanoseconds.
	slowest atomic.Int64
}

func newSender(cfg Config, model *localModel, served *servedModel, aborter *aborter, pauser *pauser) *sender {
	return &sender{
		model: model, served: served, aborter: aborter, pauser: pauser,
		priority: cfg.Priority, retries: cfg.Retries, generateTimeout: cfg.GenerateTimeout, backoff: cfg.Backoff,
		nonce: strings.ToLower(rand.Text()[:8]),
	}
}

// send sends a request once, under a new id and with a time limit; 0 is no limit. If the server may still be running
// the request afterwards, it is told to abort it.
func (sd *sender) send(ctx context.Context, r *replica, s *probeResult, req *dialect.Request, limit time.Duration) (dialect.Piece, error) {
	sd.fillRequest(ctx, s, req)
	limited, cancel := context.WithTimeout(ctx, cmp.Or(limit, math.MaxInt64))
	defer cancel()
	r.running.Store(req.ID, cancel)
	defer r.running.Delete(req.ID)
	part, err := sd.exchange(limited, r, s, req)
	if kindOf(err) == policy.KindUnreachable && !neverSent(err) {
		if !r.ignored.Load() { // a pause would wait for this abort, and the closed connection must do for a sick server
			sd.aborter.abort(r, s, req.ID)
		}
		if ctx.Err() == nil && errors.Is(limited.Err(), context.DeadlineExceeded) {
			return part, &policy.Error{Kind: policy.KindTimeout, Server: r.conn.Name,
				Detail: fmt.Sprintf("no reply within generate_timeout (%s), which gave this attempt %s", sd.generateTimeout, limit.Round(time.Millisecond))}
		}
	}
	if err == nil && part.Finish == rollout.FinishAbort {
		// The ids so far are good, and Generate continues them. If the policy did not ask for the abort, somebody
		// else may have paused the server for an update.
		if !sd.pauser.isBeginning() {
			r.aborted.Store(true)
		}
		if len(part.IDs) == 0 {
			err = &policy.Error{Kind: policy.KindAborted, Server: r.conn.Name, Status: http.StatusOK, Detail: "the server aborted the reply before its first id"}
		}
	}
	return part, err
}

// exchange sends a request with the stops in the form that its server takes, and returns the checked reply.
func (sd *sender) exchange(ctx context.Context, r *replica, s *probeResult, req *dialect.Request) (dialect.Piece, error) {
	if s.hosted() {
		return sd.sendHosted(ctx, r, s.id.Dialect, req)
	}
	return s.id.Dialect.Send(ctx, r.conn, s.withoutUnsupportedStops(req))
}

// fillRequest gives a request a new id, and adds what its server needs to know, such as the name of the model.
func (sd *sender) fillRequest(ctx context.Context, s *probeResult, req *dialect.Request) {
	req.Model = s.id.Model
	req.Adapter = s.id.Adapter
	req.Priority = sd.priority
	req.Experts = sd.model.experts
	req.NeedsTopK = s.masks
	req.NamesRank = s.ranks() > 1
	if req.Prompt.HasPictures() {
		req.Echo = true // a server answers 200 to most mistakes with pictures, and only its prompt shows them
		req.Mark = sd.model.pictureMark
		req.PictureSalt = sd.pictureSalt()
	}
	req.ID = sd.nonce + "-" + strconv.FormatInt(sd.lastID.Add(1), 36)
	if name := policy.OriginOf(ctx).Request; name != "" {
		req.ID = name + "-" + req.ID
	}
}

// pictureSalt returns a text for the names of images, which changes whenever the weights can have changed. vLLM keeps
// an encoded image under its name, and not every trainer clears that cache after an update.
func (sd *sender) pictureSalt() string {
	return sd.nonce + "-" + strconv.FormatInt(sd.served.weightChanges.Load(), 10)
}

// sendShort sends a short request to one replica, and sends it again soon after an error that may pass.
func (sd *sender) sendShort(ctx context.Context, r *replica, s *probeResult, req *dialect.Request) (part dialect.Piece, err error) {
	err = sd.retryBriefly(ctx, func() (err error) {
		part, err = sd.send(ctx, r, s, req, sd.timeLimit(req))
		return err
	})
	return part, err
}

// retryBriefly calls try, and calls it again soon after an error that may pass. It is meant for short requests to one
// replica, and does not wait for a replica that cannot be reached.
func (sd *sender) retryBriefly(ctx context.Context, try func() error) error {
	wait := backoff.Doubling{First: sd.backoff / 25, Longest: sd.backoff / 2}
	for retries := 0; ; retries++ {
		err := try()
		kind := kindOf(err)
		permanent := kind == "" || kind == policy.KindRefused || neverSent(err) || errors.Is(err, context.DeadlineExceeded)
		if permanent || retries >= min(sd.retries, 8) || wait.Wait(ctx, retries, 0) != nil {
			return err
		}
	}
}

// timeLimit returns the time limit of the first attempt at a request; 0 is no limit. It grows with the length that the
// reply may have, and with the time that other replies took.
func (sd *sender) timeLimit(req *dialect.Request) time.Duration {
	if sd.generateTimeout == 0 {
		return 0
	}
	ids := req.Max
	if req.Sampling.OpenEnded {
		// The room in the context says nothing about the reply, but its length so far does.
		ids = min(ids, len(req.Earlier))
	}
	limit := float64(sd.generateTimeout) * max(1, float64(ids)/timeoutIDs)
	return time.Duration(min(max(limit, 2*float64(sd.slowest.Load())), math.MaxInt64>>maxTimeouts))
}

// noteReplyTime records how long a good reply has taken. Time limits grow with the slowest one.
func (sd *sender) noteReplyTime(took time.Duration) {
	if took > sd.slowestReply() {
		sd.slowest.Store(int64(took))
	}
}

func (sd *sender) slowestReply() time.Duration { return time.Duration(sd.slowest.Load()) }
