package server

import (
	"context"
	"errors"
	"slices"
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
	// checks has each running check, by its context.
	checks sync.Map
	// pausing counts the pauses that are waiting for running requests to end.
	pausing atomic.Int32
	// stopping counts the pauses that are waiting for running checks to end.
	stopping atomic.Int32
	clock    pausetime.Clock
}

// check is a running health check or probe.
type check struct {
	replica *replica
	cancel  context.CancelFunc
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
	stuck := time.Tick(answerTimeout)
	// An abort can overtake its request, so it is repeated.
	for wait := time.Millisecond; ; wait = max(pollInterval/4, 2*wait) {
		select {
		case <-time.After(wait):
			p.abortAll()
		case <-stuck:
			p.expelStuck()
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
		if r.ignored.Load() {
			r.cancelRunning()
			continue
		}
		var ids []string
		for id := range r.running.Range {
			ids = append(ids, id.(string))
		}
		p.aborter.abortEach(r, ids)
	}
}

var errStuck = errors.New("it has not ended its requests at the start of a pause")

// expelStuck expels the replicas of a training that still have requests long after these were aborted, if another
// replica that works has ended all of its own.
func (p *pauser) expelStuck() {
	if p.served.newest.Load().training == nil || !slices.ContainsFunc(p.fleet.workingReplicas(), func(r *replica) bool { return !r.hasRunning() }) {
		return
	}
	p.fleet.change(func(l *ledger) {
		for _, r := range l.listed() {
			// A server without a route for aborts finishes its replies, which can take minutes.
			if r.hasRunning() && (r.probeResult.Load().Abort != "" || r.down != nil) {
				l.expelAndWarn(r, errStuck)
			}
		}
	})
}

// cancelChecks cancels the running checks of the replicas for which pick is true.
func (p *pauser) cancelChecks(pick func(*replica) bool) {
	for _, c := range p.checks.Range {
		if c := c.(check); pick(c.replica) {
			c.cancel()
		}
	}
}

// stopChecks waits for the running health checks and probes, and lets no new one begin. It cancels the checks of a
// server that hangs. A pause calls it after the last request has ended, because only a check ends the requests to a
// dead machine.
func (p *pauser) stopChecks(ctx context.Context) error {
	p.stopping.Add(1)
	defer p.stopping.Add(-1)
	p.cancelChecks(func(r *replica) bool { return r.ignored.Load() })
	cancelLate := time.AfterFunc(healthEvery, func() { p.cancelChecks(func(*replica) bool { return true }) })
	defer cancelLate.Stop()
	return p.checking.Shut(ctx)
}

// betweenPauses runs a health check or a probe when there is no pause, because a paused server may sleep or have half
// of its weights. It returns an error if the check was cancelled: its result then says nothing about the server.
func (p *pauser) betweenPauses(ctx context.Context, r *replica, ask func(context.Context)) error {
	return p.checking.Pass(ctx, func() error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		p.checks.Store(ctx, check{r, cancel})
		defer p.checks.Delete(ctx)
		if p.stopping.Load() > 0 && r.ignored.Load() {
			cancel() // the pause has just missed this check
		}
		ask(ctx)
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
	drainsWithin := func(most time.Duration) bool {
		select {
		case <-drained:
			return true
		case <-time.After(most):
			return false
		}
	}
	drainsWithin(time.Second)
	drain = func() {
		if drainsWithin(answerTimeout) {
			return
		}
		// A server that is paused has ended its requests, so these are stuck. They would keep the health checks going,
		// which would take the new label of a healthy server for a fault.
		for _, r := range p.fleet.all() {
			r.cancelRunning()
		}
		drainsWithin(answerTimeout + healthEvery)
	}
	return drain, func() {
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
