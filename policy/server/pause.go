package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/host/ctxsync"
	"focus/internal/host/pausetime"
	"focus/policy"
	"focus/policy/internal/dialect"
)

// pauser keeps requests, health checks and probes away from the servers while their weights change.
type pauser struct {
	fleet   *fleet
	served  *servedModel
	aborter *aborter

	// sending is the gate for the requests of rollouts, and checking is the gate for health checks and probes.
	// A pause shuts them in this order.
	sending, checking ctxsync.Gate
	// checks has the function that cancels each running check, by its context.
	checks sync.Map
	// pausing counts the pauses that are waiting for running requests to end.
	pausing atomic.Int32
	clock   pausetime.Clock
}

func newPauser(fleet *fleet, served *servedModel, aborter *aborter) *pauser {
	return &pauser{fleet: fleet, served: served, aborter: aborter, sending: ctxsync.NewGate(), checking: ctxsync.NewGate()}
}

// outsidePause waits until there is no pause, and calls send. No pause is complete before send has returned.
func (p *pauser) outsidePause(ctx context.Context, send func() error) error {
	return p.sending.Pass(ctx, func() error { return policy.OriginOf(ctx).Serving(send) })
}

// awaitServer is [blame.Await] for a request. A pause is no part of the wait, because no check can find a server back then.
func (p *pauser) awaitServer(ctx context.Context, try func() error) error {
	return blame.AwaitBesidePauses(ctx, p.clock.Total, try)
}

// isBeginning reports whether a pause is waiting for running requests to end, and so is aborting them.
func (p *pauser) isBeginning() bool { return p.pausing.Load() > 0 }

// pause keeps all requests and checks away from the servers until resume is called. It aborts the running requests, so
// that it need not wait for the longest reply. A server without a route for aborts finishes its requests.
func (p *pauser) pause(ctx context.Context) (resume func(), err error) {
	p.clock.Begin()
	defer func() {
		if err != nil {
			p.clock.End()
		}
	}()
	p.pausing.Add(1)
	shut := make(chan error)
	go func() { shut <- p.sending.Shut(ctx) }()
	// An abort can overtake its request, so it is repeated.
	for wait := time.Millisecond; ; wait = max(pollInterval/4, 2*wait) {
		select {
		case <-time.After(wait):
			p.abortAll()
		case err := <-shut:
			p.pausing.Add(-1)
			if err != nil {
				return nil, err
			}
			if err := p.stopChecks(ctx); err != nil {
				p.sending.Open()
				return nil, err
			}
			p.aborter.awaitAll()
			return func() {
				p.served.weightChanges.Add(1) // the weights may have changed, also if they keep their name
				p.clock.End()
				p.checking.Open()
				p.sending.Open()
			}, nil
		}
	}
}

// abortAll tells each listed replica to stop all its open requests from this policy.
func (p *pauser) abortAll() {
	for _, r := range p.fleet.all() {
		var ids []string
		for id := range r.running.Range {
			ids = append(ids, id.(string))
		}
		p.aborter.abortEach(r, ids)
	}
}

// stopChecks waits for the running health checks and probes, and lets no new one begin. It cancels the checks of a
// server that hangs. A pause calls it after the last request has ended, because only a check ends the requests to a
// dead machine.
func (p *pauser) stopChecks(ctx context.Context) error {
	cancelLate := time.AfterFunc(healthEvery, func() {
		for _, cancel := range p.checks.Range {
			cancel.(context.CancelFunc)()
		}
	})
	defer cancelLate.Stop()
	return p.checking.Shut(ctx)
}

// betweenPauses runs a health check or a probe when there is no pause, because a paused server may sleep or have half
// of its weights. It returns an error if the check was cancelled: its result then says nothing about the server.
func (p *pauser) betweenPauses(ctx context.Context, check func(context.Context)) error {
	return p.checking.Pass(ctx, func() error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		p.checks.Store(ctx, cancel)
		defer p.checks.Delete(ctx)
		check(ctx)
		return ctx.Err()
	})
}

// holdRequests is the pause for an update that the policy makes itself. No new request is sent until release is called: it
// would wait in the paused server, be sampled with the new weights, and count for the old ones. Requests that cannot
// be aborted get a second to reach their server, whose own pause ends them. The function drain waits until their
// replies are checked.
func (p *pauser) holdRequests(ctx context.Context) (drain, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	var resume func()
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		resume, _ = p.pause(ctx) // the pause fails only if release is called first
	}()
	wait := func(most time.Duration) {
		select {
		case <-drained:
		case <-time.After(most):
		}
	}
	wait(time.Second)
	return func() { wait(answerTimeout) }, func() {
		for _, r := range p.fleet.all() {
			r.aborted.Store(true) // a server stays paused if its update has failed, so the next request asks
		}
		cancel()
		<-drained
		if resume != nil {
			resume()
		}
	}
}

// endedByPause reports whether a request has failed because a pause that is beginning has aborted it.
func (p *pauser) endedByPause(req *dialect.Request, err error) bool {
	kind := kindOf(err)
	// A request for scores that was aborted has too few of them, which looks like a bad reply.
	aborted := kind == policy.KindAborted || req.Score && kind == policy.KindBadReply
	return aborted && p.isBeginning()
}
