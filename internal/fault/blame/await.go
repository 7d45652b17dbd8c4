package blame

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"focus/internal/fault/backoff"
	"focus/internal/host/pausetime"
)

// ErrStillGone says that a server did not come back in time. Nobody waits for it a second time.
var ErrStillGone = errors.New("the server did not come back")

// OutageWait says how long a job waits for a server that is gone, and lists the calls that wait.
// It is safe for concurrent use.
type OutageWait struct {
	Limit time.Duration

	mu    sync.Mutex
	waits map[*Wait]bool
}

// Wait is a wait for a server, with the error that began it.
type Wait struct {
	Since time.Time
	Err   error
}

// scope is what a context says about the job and the rollout that a call belongs to.
type scope struct {
	inJob  bool
	outage *OutageWait
	tries  *tries
}

type scopeKey struct{}

func scopeOf(ctx context.Context) scope {
	s, _ := ctx.Value(scopeKey{}).(scope)
	return s
}

func withScope(ctx context.Context, s scope) context.Context {
	return context.WithValue(ctx, scopeKey{}, s)
}

// WithOutageWait lets [Await] wait under ctx.
func WithOutageWait(ctx context.Context, outage *OutageWait) context.Context {
	return withScope(ctx, scope{outage: outage, inJob: true, tries: scopeOf(ctx).tries})
}

// InJob reports whether ctx belongs to a running job, whose engine acts on verdicts.
func InJob(ctx context.Context) bool { return scopeOf(ctx).inJob }

// Await calls try, and calls it again as long as its error is [Gone]. When the [OutageWait] of ctx is
// over, it returns an error that is also [ErrStillGone]. If ctx has no OutageWait, as before the start
// of a job, Await calls try once. A time limit for one request belongs inside try.
func Await(ctx context.Context, try func() error) error { return AwaitBesidePauses(ctx, nil, try) }

// AwaitBesidePauses is like [Await], but the time that paused adds up does not count towards the limit. paused may be nil.
func AwaitBesidePauses(ctx context.Context, paused func() time.Duration, try func() error) error {
	err := try()
	if !worthWaiting(err) {
		return err
	}
	outage := scopeOf(ctx).outage
	if outage == nil || outage.Limit <= 0 {
		return err
	}
	waited := pausetime.Start(paused)
	w := &Wait{waited.Began(), err}
	leave := outage.enter(w)
	defer leave()
	pauses := backoff.Doubling{First: 200 * time.Millisecond, Longest: 5 * time.Second}
	for retry := 0; worthWaiting(err); retry++ {
		if waited.Elapsed() >= outage.Limit {
			return fmt.Errorf("%w within %s (run.outage_wait): %w", ErrStillGone, outage.Limit, err)
		}
		if err := pauses.Wait(ctx, retry, 0); err != nil {
			return err
		}
		err = try()
	}
	return err
}

// worthWaiting reports whether err is of a server that may come back. If an inner [Await] has given up, the
// outer one does not wait again: two nested calls would otherwise wait twice the limit.
func worthWaiting(err error) bool { return Of(err) == Gone && !errors.Is(err, ErrStillGone) }

func (outage *OutageWait) enter(w *Wait) (leave func()) {
	outage.mu.Lock()
	defer outage.mu.Unlock()
	if outage.waits == nil {
		outage.waits = map[*Wait]bool{}
	}
	outage.waits[w] = true
	return func() {
		outage.mu.Lock()
		defer outage.mu.Unlock()
		delete(outage.waits, w)
	}
}

// Waiting returns how many calls wait now, and the one that has waited longest.
func (outage *OutageWait) Waiting() (n int, longest Wait) {
	outage.mu.Lock()
	defer outage.mu.Unlock()
	for w := range outage.waits {
		if longest.Err == nil || w.Since.Before(longest.Since) {
			longest = *w
		}
	}
	return len(outage.waits), longest
}
