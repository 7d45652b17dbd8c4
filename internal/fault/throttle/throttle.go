package throttle

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
)

const (
	// maxLosses is how often work is lost among others before it runs alone.
	maxLosses = 8
	// aloneTries is how often it then runs. The pause before a try doubles from firstPause on, because another
	// program can take the memory or the disk for a few seconds.
	aloneTries = 5
	firstPause = 500 * time.Millisecond
	// growth is what a good try adds to the limit of its lane.
	growth = 1.0 / 8
)

// MaxFreeRetries is how often work is tried again after failures that a neighbour caused, if nothing has ended well
// since the first of them. Then the machine is broken.
const MaxFreeRetries = 30

// Lane is one kind of work. Its address tells it from other lanes.
type Lane struct {
	// Most is how many tries run at once on a host that is never short. 0 is any number.
	Most int
	// Sandboxed says that the work uses sandboxes. Otherwise its first shortage shows that.
	Sandboxed bool
}

// lane is the state of a [Lane] in one job.
type lane struct {
	Lane
	// all limits the tries of the lane after shortages, and retries limits the tries of work that a neighbour has hit.
	all     limit
	retries retryLimit
	// The queues are served in this order.
	lost, hit, fresh []*Work
}

// hasRoom reports whether the lane can run w now.
func (l *lane) hasRoom(w *Work) bool {
	if w.hit && !l.retries.hasRoom() {
		return false
	}
	return (l.Most == 0 || l.all.running < l.Most) && l.all.hasRoom()
}

// throttle has the lanes of one job.
type throttle struct {
	warnings *notice.Channel
	// queued counts the callers of [Queue]. leaveQueue is made once, so that a call allocates nothing.
	queued     atomic.Int64
	leaveQueue func()

	mu    sync.Mutex
	lanes map[*Lane]*lane
	// alone waits for an idle host. runsAlone says that other work has it now.
	alone     []*Work
	runsAlone bool
	// failure is set when work has not fitted alone.
	failure error
}

// scope is what a context knows of its host.
type scope struct {
	// throttle is nil outside a job.
	throttle *throttle
	// inside says that the context belongs to a running try.
	inside bool
}

type scopeKey struct{}

func scopeOf(ctx context.Context) scope {
	s, _ := ctx.Value(scopeKey{}).(scope)
	return s
}

func withScope(ctx context.Context, s scope) context.Context {
	return context.WithValue(ctx, scopeKey{}, s)
}

// With returns a context whose work shares one host. warnings is told of the first shortage, and can be nil.
// If ctx already has a host, it is returned.
func With(ctx context.Context, warnings *notice.Channel) context.Context {
	if scopeOf(ctx).throttle != nil {
		return ctx
	}
	t := &throttle{warnings: warnings, lanes: map[*Lane]*lane{}}
	t.leaveQueue = func() { t.queued.Add(-1) }
	return withScope(ctx, scope{throttle: t})
}

// Do calls try until it is not lost. If it does not fit alone, the error has the verdict [blame.Job].
func (l *Lane) Do(ctx context.Context, try func(context.Context) error) error {
	w := l.Work(ctx)
	for {
		err := w.Try(ctx, try)
		if !w.Again(err) {
			return err
		}
	}
}

// Work is one piece of work through all its tries. It is for one goroutine.
type Work struct {
	// throttle is nil if the work takes no place.
	throttle *throttle
	lane     *lane
	// admitted is closed when it may run, or when refusal is set.
	admitted chan struct{}
	refusal  error
	// place and retryPlace are the places that the present try holds in the limits of its lane.
	place, retryPlace place
	// hit says that a neighbour has cost it a try, other than by a shortage.
	hit bool
	// losses counts the lost tries, and aloneLosses counts the lost tries that ran alone.
	losses, aloneLosses int
	needsAlone          bool
}

// Work returns new work, for a caller that has a loop of tries of its own.
func (l *Lane) Work(ctx context.Context) *Work {
	s := scopeOf(ctx)
	t := s.throttle
	// Inner work would wait for ever behind work that waits for the end of the outer one.
	if t == nil || s.inside {
		return &Work{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lanes[l] == nil {
		t.lanes[l] = &lane{Lane: *l}
	}
	return &Work{throttle: t, lane: t.lanes[l]}
}

// Again reports whether the work must be tried again after this error of [Work.Try].
func (w *Work) Again(err error) bool { return w.throttle != nil && blame.IsShortage(err) }

// Try waits for a place, and calls try once. It does not call it if ctx ends first, or if other work has not fitted alone.
func (w *Work) Try(ctx context.Context, try func(context.Context) error) (err error) {
	if w.throttle == nil {
		return try(ctx)
	}
	if err := w.enter(ctx); err != nil {
		return err
	}
	defer func() { err = w.leave(err) }()
	if w.aloneLosses > 0 {
		select {
		case <-time.After(firstPause << (w.aloneLosses - 1)):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return try(withScope(ctx, scope{throttle: w.throttle, inside: true}))
}

// queue returns where the work waits. The caller holds the lock.
func (w *Work) queue() *[]*Work {
	switch {
	case w.needsAlone:
		return &w.throttle.alone
	case w.hit:
		return &w.lane.hit
	case w.losses > 0:
		return &w.lane.lost
	}
	return &w.lane.fresh
}

func (w *Work) enter(ctx context.Context) error {
	t := w.throttle
	t.mu.Lock()
	w.admitted = make(chan struct{})
	queue := w.queue()
	if w.aloneLosses > 0 {
		// Its tries follow each other. Otherwise each of 100 rollouts that cannot fit would try before the job stops.
		*queue = slices.Insert(*queue, 0, w)
	} else {
		*queue = append(*queue, w)
	}
	t.admit()
	t.mu.Unlock()
	select {
	case <-w.admitted:
		return w.refusal
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	at := slices.Index(*queue, w)
	if at < 0 {
		return w.refusal // it was admitted meanwhile, and sees the end of ctx itself
	}
	*queue = slices.Delete(*queue, at, at+1)
	t.admit()
	return ctx.Err()
}

// leave gives up the place, learns from the error of the try, and returns the error for the caller.
func (w *Work) leave(err error) error {
	t := w.throttle
	lost := blame.IsShortage(err)
	if lost {
		t.warnings.Warn(notice.HostShortage, fmt.Sprint("some rollouts or rewards run again with fewer at once, because ", blame.ShortageIn(err)))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if w.needsAlone {
		t.runsAlone = false
	}
	if w.hit {
		w.lane.retries.leave(w.retryPlace, err, len(w.lane.hit))
	}
	switch {
	case lost:
		err = w.lose(err)
	case blame.Of(err) == blame.Neighbour:
		w.hit = true
	case err == nil:
		w.lane.all.raise(growth)
	}
	w.lane.all.running--
	if blame.IsShortage(err) && w.needsAlone {
		// The caller comes back at once. What started now would have to end before that.
		t.admitSoon()
		return err
	}
	t.admit()
	return err
}

// lose counts a lost try. The caller holds the lock.
func (w *Work) lose(err error) error {
	l := w.lane
	l.Sandboxed = true
	w.losses++
	switch {
	case w.needsAlone:
		w.aloneLosses++
	case l.all.halvedSince(w.place):
		// One full disk fails all tries that run. Only the first of them halves the limit.
	case l.all.running == 1:
		w.needsAlone = true
	default:
		l.all.halve()
	}
	w.needsAlone = w.needsAlone || w.losses >= maxLosses
	if w.aloneLosses < aloneTries {
		return err
	}
	// A reward or a failed row would depend on this machine, so the job stops, and a resumed run plays the task.
	w.throttle.failure = blame.Mark(blame.Job, fmt.Errorf("even with one rollout at a time, %w", blame.ShortageIn(err)))
	return w.throttle.failure
}

// admitSoon calls admit after a moment, in which work that was lost can queue again.
func (t *throttle) admitSoon() {
	time.AfterFunc(firstPause, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.admit()
	})
}

// admit lets all work run that may. The caller holds the lock.
func (t *throttle) admit() {
	if t.failure != nil {
		t.refuse(&t.alone)
	}
	reserved := t.runsAlone || len(t.alone) > 0
	sandboxesRun := false
	for _, l := range t.lanes {
		if l.Sandboxed && t.failure != nil {
			t.refuse(&l.lost)
			t.refuse(&l.hit)
			t.refuse(&l.fresh)
		}
		for _, queue := range []*[]*Work{&l.lost, &l.hit, &l.fresh} {
			for len(*queue) > 0 && l.hasRoom((*queue)[0]) && (!reserved || !l.Sandboxed) {
				startFirst(queue)
			}
		}
		sandboxesRun = sandboxesRun || l.Sandboxed && l.all.running > 0
	}
	if len(t.alone) > 0 && !sandboxesRun {
		t.runsAlone = true
		startFirst(&t.alone)
	}
}

func startFirst(queue *[]*Work) {
	w := (*queue)[0]
	(*queue)[0] = nil
	*queue = (*queue)[1:]
	w.place = w.lane.all.take()
	if w.hit {
		w.retryPlace = w.lane.retries.take()
	}
	close(w.admitted)
}

func (t *throttle) refuse(queue *[]*Work) {
	for _, w := range *queue {
		w.refusal = t.failure
		close(w.admitted)
	}
	*queue = nil
}
