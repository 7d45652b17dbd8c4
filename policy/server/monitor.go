package server

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
	"focus/policy/internal/pool"
	update "focus/policy/internal/weights"
)

const (
	// pollInterval is the time between two readings of the load of a replica that has requests.
	pollInterval = 250 * time.Millisecond
	// healthEvery is the time between two health checks.
	healthEvery = 2 * time.Second
	// answerTimeout is the time limit of a request that samples nothing.
	answerTimeout = 10 * time.Second
	// maxSilence is how long a replica may answer nothing at all before its open requests are given up.
	maxSilence = time.Minute
	// maxStreak is the number of failures in a row after which a replica must show that it can sample.
	maxStreak = 5
)

// monitor watches each replica in a goroutine of its own. It reads the replica's health, load and label, ejects it if it
// fails, and probes it until it can return.
type monitor struct {
	fleet      *fleet
	served     *servedModel
	sender     *sender
	pauser     *pauser
	prober     *prober
	observer   *observer
	teacher    *teacher
	background *background

	// mu guards cancels. It may be taken under the fleet's lock, so that a replica is watched exactly while it is listed.
	mu sync.Mutex
	// cancels has the function that ends the watch of each replica.
	cancels map[*replica]context.CancelFunc
}

// startWatch watches a replica until stopWatch or Close.
func (m *monitor) startWatch(r *replica) {
	ctx, cancel := context.WithCancel(m.background.ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cancels == nil {
		m.cancels = map[*replica]context.CancelFunc{}
	}
	m.cancels[r] = cancel
	m.background.spawn(func() { m.watch(ctx, r) })
}

// stopWatch ends the watch of a replica. It does not wait for the goroutine.
func (m *monitor) stopWatch(r *replica) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if cancel := m.cancels[r]; cancel != nil {
		cancel()
	}
}

// watch checks a replica until ctx ends: its load often, and its health and label less often. While the replica is
// down, watch probes it instead.
func (m *monitor) watch(ctx context.Context, r *replica) {
	checked := time.Now()
	requests := int64(0)
	var quiet silenceTimer
	for sleep(ctx, pollInterval) == nil {
		m.fleet.pool.Tick()
		m.examineIfSick(ctx, r)
		if m.fleet.isDown(r) {
			m.awaitReturn(ctx, r)
			quiet.since = time.Time{}
			continue
		}
		_ = m.pauser.betweenPauses(ctx, r, func(ctx context.Context) { // a check that was cancelled is made again later
			due := time.Since(checked) >= healthEvery || r.failureStreak.Load() >= maxStreak
			if due || !m.fleet.works(r) {
				checked = time.Now()
				if !m.healthy(ctx, r) {
					return
				}
				m.readWeights(ctx, r)
			}
			if due || m.fleet.openRequests(r) > 0 || requests != r.requests.Load() {
				requests = r.requests.Load()
				m.readLoad(ctx, r)
			}
			m.teacher.checkSilence(ctx, r, &quiet)
		})
	}
}

// healthy checks the health of a replica, and ejects it if it fails. The last working replica is not ejected for bad
// replies or for status 500, so that a job ends with the cause and does not wait.
func (m *monitor) healthy(ctx context.Context, r *replica) bool {
	generated := r.generated.Load()
	err := m.sender.retryBriefly(ctx, func() error { return r.checkHealth(ctx) })
	if errors.Is(err, context.DeadlineExceeded) && r.generated.Load() != generated {
		return true // the server has given replies meanwhile, so it is only busy
	}
	if kindOf(err) == policy.KindServer && blame.Of(err) != blame.Gone && m.fleet.working.Load() == 1 && !r.probeResult.Load().Router {
		return true
	}
	if err == nil && r.failureStreak.Load() >= maxStreak && m.fleet.working.Load() > 1 {
		r.failureStreak.Store(0)
		p := m.prober.newProbe(r)
		err = p.step(ctx, p.checkShortReply)
	}
	if err != nil && ctx.Err() == nil {
		m.fleet.eject(r, err)
	}
	return err == nil
}

// awaitReturn probes a replica that is down until it passes. A machine that has lost its power closes no connection,
// so its open requests are cancelled after a minute without a reply.
func (m *monitor) awaitReturn(ctx context.Context, r *replica) {
	lastReply := time.Now()
	generated := r.generated.Load()
	for try := 0; ; try++ {
		var err error
		cancelled := m.pauser.betweenPauses(ctx, r, func(ctx context.Context) { err = m.join(ctx, r) })
		if cancelled != nil || err == nil || ctx.Err() != nil {
			return
		}
		m.fleet.eject(r, err)
		m.examineIfSick(ctx, r)
		if n := r.generated.Load(); n != generated {
			lastReply = time.Now()
			generated = n
		}
		if time.Since(lastReply) >= maxSilence {
			m.teacher.warnOfServer(notice.ServerUnused, r, "has been down for a minute, and gets no work until it answers")
			r.cancelRunning()
		}
		wait := backoff.Doubling{First: pollInterval, Longest: healthEvery}
		if blame.Of(err) != blame.Gone {
			wait.Longest = 30 * time.Second // this server answers, and a whole probe costs it time
		}
		if wait.Wait(ctx, try, 0) != nil {
			return
		}
	}
}

// join probes a replica that is new or was down, and takes it in if it is like the others.
func (m *monitor) join(ctx context.Context, r *replica) error {
	p := m.prober.newProbe(r)
	if err := p.run(ctx); err != nil {
		return err
	}
	if err := m.served.checkCompatible(&p.probeResult); err != nil {
		return err
	}
	r.failureStreak.Store(0)
	now := observedState{Label: p.label}
	if m.served.newest.Load().training != nil {
		var err error
		now, err = m.observer.askWeights(ctx, r)
		if err != nil {
			return err
		}
	}
	m.fleet.change(func(l *ledger) { l.admit(r, now) })
	return nil
}

// rejoin probes the replicas that are down right after an update, because they may only have lacked the weights. It
// starts their watches anew, so that no watch goes on probing a replica that has work again.
func (m *monitor) rejoin(ctx context.Context) {
	var group sync.WaitGroup
	for _, r := range m.fleet.all() {
		if !m.fleet.isDown(r) || r.ignored.Load() {
			continue
		}
		group.Go(func() {
			m.fleet.change(func(*ledger) { m.stopWatch(r) })
			_ = m.join(ctx, r) // after an error the new watch probes the replica again
			m.fleet.change(func(l *ledger) {
				m.stopWatch(r)
				if slices.Contains(l.listed(), r) {
					m.startWatch(r)
				}
			})
		})
	}
	group.Wait()
}

// readWeights asks a replica for the label of its weights. If that fails, the last answer stays. A stale replica that
// names its weights only in replies is asked for a short reply.
func (m *monitor) readWeights(ctx context.Context, r *replica) {
	p := m.prober.newProbe(r)
	if _, err := m.observer.askWeights(ctx, r); err == nil {
		m.fleet.read(func(l *ledger) { l.warnIfUnproven(r) })
	}
	onlyInReplies := !p.NamesWeights && p.Spans
	// Under a trainer, a single server gets its proof with the next update. Only a router can get work again before
	// that update, when its workers show the same weights again.
	mayReturn := p.Router || m.served.newest.Load().training == nil
	if !onlyInReplies || !mayReturn || m.fleet.works(r) {
		return
	}
	if p.step(ctx, p.checkShortReply) == nil {
		m.fleet.observe(r, observedState{Label: update.ParseLabel(p.sampledBy)})
	}
}

// readLoad asks a replica for its load, so that the pool can adapt the limit of each rank. A server that is too busy
// to answer keeps its limits.
func (m *monitor) readLoad(ctx context.Context, r *replica) {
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
	m.fleet.reportLoads(r, s.loadOfEach(reported))
}
