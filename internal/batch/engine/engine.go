package engine

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"focus/internal/batch/events"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/standstill"
	"focus/internal/fault/throttle"
	"focus/rollout"
)

// ErrDropped is given to [Feed.Done] for a task that was not finished when the run ended.
var ErrDropped = errors.New("the group was not finished")

const (
	// cancelGrace is how long rollouts may take to end after they were cancelled.
	cancelGrace = 4 * time.Second
	// RestTime is how long the engine may be idle, with no rollout and no new task, before it writes or drops the
	// groups that it holds back. The feed may be waiting for these groups.
	RestTime = 2 * time.Second
	// maxBuilt is the number of finished groups that may wait for the sink. It is small, because their training
	// sequences take several times the memory of their trees.
	maxBuilt = 4
)

// engine owns the searches of a run. Its state belongs to one goroutine. Rollouts run on others and
// send their results to the channel results.
type engine struct {
	Config
	feed    Feed
	sources map[string]*source
	replies loggedPolicy
	cancel  context.CancelFunc
	// expander plays the expansions, and creditor computes the advantages. Both run on other goroutines.
	expander *expander
	creditor *creditor
	// warnings passes each warning to the observer once.
	warnings *notice.Channel
	results  chan workResult
	// groups passes the finished groups to the writer. Each group is built on a goroutine of its own, and
	// written in order.
	groups chan chan builtGroup

	// ready has the searches that may have an expansion to play.
	ready []*openGroup
	// inFlight counts the used slots of the concurrency: rollouts that play, and trees that wait for their rewards.
	inFlight int
	// open has each search that has begun, until its group is complete.
	open   map[*openGroup]bool
	gaveUp error
	// highestLimit is the highest concurrency so far.
	highestLimit int
	// firstRound is the number of expansions in the first round of the latest search by a user's code. It predicts the
	// first round of the next search.
	firstRound int
	// reserved is the part of inFlight that is set aside for the first rounds of users' searches. It holds back new
	// tasks, but no tree that has begun.
	reserved int
	// admitted counts the trees that have begun. waiting counts the expansions that wait for a session of the
	// environment; see [sessions].
	admitted, waiting int
	crowding          crowding
	// lost has the number of groups that were not written because of an outage, and the last such failure.
	lost GaveUpError

	// successes counts the expansions that did not fail. The goroutines of rollouts read it, to see
	// whether the machine still works.
	successes   atomic.Int64
	gauges      gauges
	standstills *standstills
	// governor adjusts the concurrency to the load. It is nil if the concurrency is fixed.
	governor *governor
}

// Run plays the tasks of the feed until it has no more, or until the run is stopped or gives up. If
// the infrastructure kept failing, the error is a [*GaveUpError]. If the user's code gave no score, it is a [*BrokenError].
func Run(ctx context.Context, c Config, feed Feed, sink Sink) error {
	warnings := warningsFor(c.observer())
	ctx, cancel := context.WithCancel(throttle.With(blame.WithOutageWait(ctx, c.OutageWait), warnings))
	defer cancel()
	if c.Bind != nil {
		defer c.Bind(ctx)()
	}
	e := &engine{
		Config: c, feed: feed, sources: map[string]*source{}, cancel: cancel,
		results: make(chan workResult, c.Concurrency), groups: make(chan chan builtGroup, maxBuilt), open: map[*openGroup]bool{},
		creditor: newCreditor(c), warnings: warnings,
	}
	e.replies = loggedPolicy{c.Log, c.Policy, &e.gauges.asking, c.Policy.Abilities().Control().PausedTime()}
	defer e.govern(ctx)()
	started := events.Started{Load: e.load}
	if can := c.Policy.Abilities(); can.HasServers() {
		started.Servers = can.ListServers
	}
	e.observer().Observe(started)
	defer e.observer().Observe(events.Ended{})
	e.standstills = &standstills{standstill.NewWatcher(), warnings}
	stopWatching := e.standstills.watcher.Start(c.IsCallerStopped)
	defer stopWatching()
	e.expander = e.newExpander()
	for name, s := range c.Sources {
		e.sources[name] = e.openSource(s, c.Before[name])
	}
	var writing errgroup.Group
	writing.Go(e.writerTo(sink).writeAll)
	err := e.run(ctx)
	if err == nil && !e.Worker && !e.stopped() && ctx.Err() == nil {
		for _, s := range e.sources {
			e.gaveUp = cmp.Or(e.gaveUp, s.breaker.RefusalsAtEnd())
		}
	}
	e.releaseHeld(e.lastVerdict)
	close(e.groups)
	if err == nil && e.lost.Lost > 0 && !e.stopped() {
		err = &e.lost
	}
	return cmp.Or(writing.Wait(), e.gaveUp, err)
}

// nextTask is the result of one call of [Feed.Next]: a task or an error.
type nextTask struct {
	task rollout.Task
	err  error
}

// run is the engine's main loop. It returns when no task will come and no rollout plays. Its error comes from the feed.
func (e *engine) run(ctx context.Context) (err error) {
	feeding, endFeed := context.WithCancel(ctx)
	defer endFeed()
	var (
		// next is nil unless a call of Feed.Next is under way.
		next               chan nextTask
		drained, abandoned <-chan time.Time
		stop, done         = e.Stop, ctx.Done()
	)
	ticker := time.NewTicker(idleTick)
	defer ticker.Stop()
	for {
		e.start(ctx)
		if e.gaveUp != nil || e.stopped() {
			endFeed()
		}
		if next == nil && feeding.Err() == nil && e.inFlight+e.waiting < e.concurrency() {
			next = e.ask(feeding)
		}
		var rest <-chan time.Time
		var raised <-chan struct{}
		// Nothing plays and no task will come. A search that is still open was cut short by a stop or a
		// failure, and half a group must not be written.
		if e.inFlight == 0 && next == nil {
			for a := range e.open {
				e.drop(a)
			}
			return err
		}
		if e.inFlight == 0 {
			rest = time.After(RestTime)
		} else if e.governor != nil {
			raised = e.governor.wake
		}
		select {
		case f := <-next:
			next = nil
			if f.err == nil {
				e.admit(ctx, f.task, planTries{})
				continue
			}
			if f.err != io.EOF && feeding.Err() == nil {
				err = f.err
			}
			endFeed()
		case p := <-e.results:
			e.receive(ctx, p)
		case <-e.whileIdle(ticker):
			e.evictOld()
		case <-raised:
		case <-rest:
			e.releaseHeld((*Breaker[*openGroup]).AtRest)
		case <-stop:
			stop = nil
			drained = time.After(e.Drain)
		case <-drained:
			e.cancel()
		case <-done:
			done = nil
			abandoned = time.After(cancelGrace)
		case <-abandoned:
			// Some rollouts have ignored their cancellation. They still use their trees, so the tasks are handed back
			// without closing any session.
			for a := range e.open {
				e.handBack(a)
			}
			return err
		}
	}
}

func (e *engine) ask(ctx context.Context) chan nextTask {
	answer := make(chan nextTask, 1)
	go func() {
		task, err := e.feed.Next(ctx)
		answer <- nextTask{task, err}
	}()
	return answer
}

// concurrency returns how many rollouts may play now.
func (e *engine) concurrency() int {
	if e.governor == nil {
		return e.Concurrency
	}
	return e.governor.limit()
}

func (e *engine) stopped() bool {
	select {
	case <-e.Stop:
		return true
	default:
		return false
	}
}

// mayStart reports whether another expansion may play. After the job gave up none may, also in a
// search that has begun: each would wait for a server that is gone.
func (e *engine) mayStart(ctx context.Context) bool {
	return e.inFlight-e.reserved < e.concurrency() && e.gaveUp == nil && ctx.Err() == nil
}

// start plays as many expansions as the concurrency and the limits on sessions allow.
func (e *engine) start(ctx context.Context) {
	for len(e.ready) > 0 && e.mayStart(ctx) {
		a := e.ready[0]
		x, ok := a.search.Next()
		if !ok || a.stale {
			a.queued = false
			// The entry is cleared, or the slice's array would keep a finished tree in memory.
			e.ready[0] = nil
			e.ready = e.ready[1:]
			continue
		}
		a.playing++
		// Only the engine's goroutine may read the tree, so it copies all that the rollout needs before
		// the rollout starts.
		tree := a.search.Tree()
		from := tree.Node(x.From)
		at := &expansionRun{source: a.source, group: a, task: tree.Task, from: from.State, replay: from.Replay, x: x, observer: a.observer, given: &a.given}
		at.elapsed = a.times.elapsedUntil(from)
		at.needsSession = a.tries.forEnv > 0
		if e.handOver(at, from) {
			e.play(ctx, at)
		} else {
			e.playOrWait(ctx, at)
		}
	}
	for _, s := range e.sources {
		e.sharePlaces(ctx, s)
	}
	// When nothing plays or the run is cancelled, no expansion will take over an idle session. Run must not return
	// before all are closed.
	if e.inFlight == 0 || ctx.Err() != nil {
		e.evictWhere(func(*idleSession) bool { return true })
	}
	e.countInFlight()
}

// play starts an expansion on a goroutine of its own. The expansion must already be allowed a session.
func (e *engine) play(ctx context.Context, at *expansionRun) {
	e.inFlight++
	at.openings.moved = time.Now()
	go func() {
		result, elapsed := e.expander.timedAttempts(ctx, at)
		e.results <- workResult{group: at.group, expansion: &at.x, result: *result, elapsed: elapsed, kept: at.handover.End.Load()}
	}()
}

// countInFlight publishes the number of rollouts in flight, for the observer and for the governor.
func (e *engine) countInFlight() {
	// The published number is capped, because trees that wait for their rewards can take more slots than
	// any limit allows.
	e.highestLimit = max(e.highestLimit, e.concurrency())
	n := min(e.inFlight, e.highestLimit)
	if e.gauges.inFlight.Swap(int64(n)) != int64(n) {
		e.observer().Observe(events.InFlight(n))
	}
	if g := e.governor; g != nil && int64(n) > g.busiest.Load() {
		g.busiest.Store(int64(n))
	}
}
