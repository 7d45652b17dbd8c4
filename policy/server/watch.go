package server

import (
	"context"
	"errors"
	"time"

	"focus/internal/backoff"
	"focus/internal/blame"
	"focus/internal/notice"
	"focus/policy"
	"focus/policy/internal/pool"
	update "focus/policy/internal/weights"
)

const (
	// tick is the time between two looks at the load of a replica with requests.
	tick = 250 * time.Millisecond
	// healthEvery is the time between two health checks.
	healthEvery = 2 * time.Second
	// answerTimeout is the time limit of a request that samples nothing.
	answerTimeout = 10 * time.Second
	// maxSilence is how long a replica may answer nothing at all before its open requests are given up.
	maxSilence = time.Minute
	// maxStreak is the number of failures in a row after which a replica must show that it can sample.
	maxStreak = 5
)

// startWatch watches r until it leaves. The caller holds p.mu.
func (p *Policy) startWatch(r *replica) {
	ctx, cancel := context.WithCancel(p.life)
	r.unwatch = cancel
	p.spawn(func() { p.watch(ctx, r) })
}

func (p *Policy) watch(ctx context.Context, r *replica) {
	checked := time.Now()
	requests := int64(0)
	var quiet silence
	for sleep(ctx, tick) == nil {
		p.pool.Tick()
		if p.isDown(r) {
			p.awaitReturn(ctx, r)
			quiet.since = time.Time{}
			continue
		}
		_ = p.betweenPauses(ctx, func(ctx context.Context) { // a cancelled check comes again
			due := time.Since(checked) >= healthEvery || r.failureStreak.Load() >= maxStreak
			if due || !p.works(r) {
				checked = time.Now()
				if !p.healthy(ctx, r) {
					return
				}
				p.readWeights(ctx, r)
			}
			if due || p.openRequests(r) > 0 || requests != r.requests.Load() {
				requests = r.requests.Load()
				p.readLoad(ctx, r)
			}
			p.checkSilence(ctx, r, &quiet)
		})
	}
}

func (p *Policy) isDown(r *replica) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return r.down != nil
}

// healthy checks r, and ejects it if it fails. The last replica is not ejected for bad replies or
// status 500, so that a job ends with their cause and does not wait.
func (p *Policy) healthy(ctx context.Context, r *replica) bool {
	generated := r.generated.Load()
	err := p.retryBriefly(ctx, func() error { return r.check(ctx) })
	if errors.Is(err, context.DeadlineExceeded) && r.generated.Load() != generated {
		return true // it is only busy
	}
	if kindOf(err) == policy.KindServer && blame.Of(err) != blame.Gone && p.working.Load() == 1 && !r.probeResult.Load().Router {
		return true
	}
	if err == nil && r.failureStreak.Load() >= maxStreak && p.working.Load() > 1 {
		r.failureStreak.Store(0)
		b := p.newProbe(r)
		err = b.step(ctx, b.samples)
	}
	if err != nil && ctx.Err() == nil {
		p.eject(r, err)
	}
	return err == nil
}

func (r *replica) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return r.probeResult.Load().id.Check(ctx, r.conn)
}

// awaitReturn probes r until it passes. A machine that has lost its power closes no connection, so
// its open requests are cancelled when they bring nothing.
func (p *Policy) awaitReturn(ctx context.Context, r *replica) {
	lastReply := time.Now()
	generated := r.generated.Load()
	for try := 0; ; try++ {
		var err error
		cancelled := p.betweenPauses(ctx, func(ctx context.Context) { err = p.join(ctx, r) })
		if cancelled != nil || err == nil || ctx.Err() != nil {
			return
		}
		p.eject(r, err)
		if n := r.generated.Load(); n != generated {
			lastReply = time.Now()
			generated = n
		}
		if time.Since(lastReply) >= maxSilence {
			p.warnOfTeacher(notice.ServerUnused, r, "has been down for a minute, and gets no work until it answers")
			r.cancelRunning()
		}
		wait := backoff.Doubling{First: tick, Longest: healthEvery}
		if blame.Of(err) != blame.Gone {
			wait.Longest = 30 * time.Second // a whole probe is work for the server
		}
		if wait.Wait(ctx, try, 0) != nil {
			return
		}
	}
}

// readWeights asks r for its label. If that fails, the last answer stays. A stale replica that
// names its weights only in replies must give one.
func (p *Policy) readWeights(ctx context.Context, r *replica) {
	b := p.newProbe(r)
	if _, err := p.askWeights(ctx, r); err == nil {
		p.warnIfUnproven(r)
	}
	onlyInReplies := !b.NamesWeights && b.Spans
	// Under a trainer, a single server gets its proof with the next update. Only a router can come back before
	// that, when its workers agree again.
	mayReturn := b.Router || p.weights.Load().training == nil
	if !onlyInReplies || !mayReturn || p.works(r) {
		return
	}
	if b.step(ctx, b.samples) == nil {
		p.change(func() { p.observe(r, observedState{Label: update.ParseLabel(b.sampledBy)}) })
	}
}

// readLoad lets the limit of each rank of r follow its load. A server that is too busy to answer keeps its limits.
func (p *Policy) readLoad(ctx context.Context, r *replica) {
	var reported []pool.Load
	s := r.probeResult.Load()
	if s.Load {
		ctx, cancel := context.WithTimeout(ctx, answerTimeout)
		defer cancel()
		var err error
		reported, err = s.id.Dialect.Load(ctx, r.conn)
		if err != nil {
			return
		}
	}
	loads := s.loadOfEach(reported)
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, k := range p.ranksOf(r, len(loads)) {
		k.member.Report(loads[i])
		k.reuse.follow(k.load, loads[i])
		k.load = loads[i]
	}
}

// sleep waits for d and returns the error of ctx.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}
