package engine

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"focus/internal/blame"
	"focus/internal/throttle"
	"focus/rollout"
)

// ErrDropped is given to [Feed.Done] for a task that was not finished when the run ended.
var ErrDropped = errors.New("the group was not finished")

const (
	// cancelGrace is how long rollouts may take to end after they were cancelled.
	cancelGrace = 4 * time.Second
	// RestTime is how long nothing plays and the feed has no task, until held groups are written or dropped: the
	// feed may be waiting for them.
	RestTime = 2 * time.Second
	// maxBuilt is how many groups may wait for the sink. Their rows are several times as large as their trees.
	maxBuilt = 4
)

// engine owns the searches of a run. Its state belongs to one goroutine. Rollouts run on others and
// send their results to the channel results.
type engine struct {
	Config
	feed    Feed
	sources map[string]*source
	filter  *filter
	replies logged
	decode  func([]rollout.TokenID) (string, []int)
	cancel  context.CancelFunc
	results chan played
	// groups goes to the writer. Each group is built on a goroutine of its own, and written in order.
	groups chan chan builtGroup

	ready    []*active        // searches that may have an expansion to play
	inFlight int              // rollouts that play, and the slots of trees that wait for their rewards
	open     map[*active]bool // searches that have begun, until their group is complete
	gaveUp   error
	// highestLimit is the highest concurrency so far.
	highestLimit int
	// firstRound is the number of expansions with which the last planner has begun.
	firstRound int
	// reserved is the part of inFlight that stands for such rounds. It holds back new tasks, but no tree that has begun.
	reserved int
	// admitted counts the trees that have begun, and waiting the expansions that wait for a place; see [sessions].
	admitted, waiting int
	crowding          crowding
	// lost has the last group that an outage has cost, and their number.
	lost GaveUpError

	// successes counts the expansions that did not fail. The rollouts that play read it.
	successes atomic.Int64
	gauges    gauges
	// governor is nil if the concurrency is fixed.
	governor *governor
}

// Run plays the tasks of the feed until it has no more, or until the run is stopped or gives up. If
// the infrastructure kept failing, the error is a [*GaveUpError].
func Run(ctx context.Context, c Config, feed Feed, sink Sink) error {
	ctx, cancel := context.WithCancel(throttle.With(blame.WithOutageWait(ctx, c.OutageWait), c.Warnings))
	defer cancel()
	if c.Bind != nil {
		defer c.Bind(ctx)()
	}
	e := &engine{
		Config: c, feed: feed, sources: map[string]*source{}, decode: c.Policy.Abilities().Decode, cancel: cancel,
		results: make(chan played, c.Concurrency), groups: make(chan chan builtGroup, maxBuilt), open: map[*active]bool{},
		filter: newFilter(c.DropBy, c.Sources),
	}
	e.replies = logged{c.Log, c.Policy, &e.gauges.asking}
	defer e.govern(ctx)()
	defer e.sample()()
	for name, s := range c.Sources {
		e.sources[name] = c.open(s, c.Before(name))
		e.sources[name].scorer.decode = e.decode
		e.sources[name].scorer.hasTools = s.HasTools
		e.sources[name].scorer.multiTurn = s.MultiTurn
	}
	var writer errgroup.Group
	writer.Go(func() error { return e.writeAll(sink) })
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
	return cmp.Or(writer.Wait(), e.gaveUp, err)
}

// nextTask is an answer of the feed.
type nextTask struct {
	task rollout.Task
	err  error
}

// run returns when no task will come and no rollout plays. Its error is that of the feed.
func (e *engine) run(ctx context.Context) (err error) {
	feeding, endFeed := context.WithCancel(ctx)
	defer endFeed()
	var (
		next               chan nextTask // nil unless the feed was asked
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
			e.releaseHeld((*Breaker[*active]).AtRest)
		case <-stop:
			stop = nil
			drained = time.After(e.Drain)
		case <-drained:
			e.cancel()
		case <-done:
			done = nil
			abandoned = time.After(cancelGrace)
		case <-abandoned:
			// The rollouts that do not end still use their trees, so these are not released.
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
			e.ready[0] = nil // or the array would keep a finished tree alive
			e.ready = e.ready[1:]
			continue
		}
		a.playing++
		// Only this goroutine may read the tree, so the start of the rollout is read here.
		tree := a.search.Tree()
		from := tree.Node(x.From)
		at := &start{source: a.source, group: a, task: tree.Task, from: from.State, replay: from.Replay, x: x, count: a.count, given: &a.given}
		at.origin = originOf(tree, x)
		at.way = a.times.wayTo(from)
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
	// Nothing will continue the idle sessions then, and Run must not return before they are closed.
	if e.inFlight == 0 || ctx.Err() != nil {
		e.evictWhere(func(*idleSession) bool { return true })
	}
	e.countInFlight()
}

// play starts an expansion that has a place.
func (e *engine) play(ctx context.Context, at *start) {
	e.inFlight++
	at.openings.moved = time.Now()
	go func() {
		result, way := e.timedAttempts(ctx, at)
		e.results <- played{group: at.group, origin: at.origin, result: *result, way: way, kept: at.handover.End.Load()}
	}()
}

// countInFlight tells the others how many rollouts are in flight.
func (e *engine) countInFlight() {
	// The slots of trees that wait for their rewards can exceed any limit.
	e.highestLimit = max(e.highestLimit, e.concurrency())
	n := min(e.inFlight, e.highestLimit)
	e.Count.InFlight.Store(int64(n))
	if g := e.governor; g != nil && int64(n) > g.busiest.Load() {
		g.busiest.Store(int64(n))
	}
}
