package blame

import (
	"context"
	"fmt"
	"hash/maphash"
	"strings"
	"sync"
	"time"
)

const (
	// enoughFailures is how often a call must fail beside calls that work, until the model is to blame. A service that
	// fails at random would otherwise cost right calls their reward.
	enoughFailures = 6
	// witnessWait is how long a call that has failed twice waits for another call to work.
	witnessWait = 5 * time.Second
	// maxRemembered is how many different calls a [Ledger] remembers.
	maxRemembered = 1 << 16
)

// Call is one try of a tool call.
type Call struct {
	Tool  string
	Input []byte
	// Services has the addresses that the call is known to have used, with the latest at the end.
	Services []string
	// Began and Ended leave out the time in a queue, as far as it is known.
	Began, Ended time.Time
}

// to returns the call under a name that only the calls of its tool to one service have.
func (c Call) to(service string) Call {
	c.Tool += " to " + service
	return c
}

// Ledger decides who has caused an error that the model and a service can both cause: a status such as 500, or a call
// that hangs. It compares the call with the other calls of its environment. The zero value is ready, and safe for
// concurrent use.
type Ledger struct {
	mu   sync.Mutex
	seed maphash.Seed
	// tools has what is known of each tool, and calls of each pair of a tool and its input.
	tools map[string]*toolRecord
	calls map[uint64]callRecord
}

type toolRecord struct {
	// began and ended are the latest such times of the calls that have worked.
	began, ended time.Time
	// failing has the calls that have failed and have no verdict yet, each with the end of its first failure.
	failing map[uint64]time.Time
	// hung has the last call that has hung in each task, and hungSince says when the first one began. A later call that
	// works empties it.
	hung      map[string]hang
	hungSince time.Time
}

// callRecord says whether an equal call has ever worked, and whether one was found to be the model's mistake.
type callRecord struct{ worked, mistaken bool }

type hang struct {
	key      uint64
	hasInput bool
}

// tries is what the tries of one rollout have met so far. The mutex of the rollout's [Ledger] guards failures.
type tries struct {
	task     string
	failures map[uint64]failures
}

// failures describes the failed tries of one call in one rollout.
type failures struct {
	count int
	first Call
}

// WithTries returns the context for all tries of one rollout of a task. Without it nobody would try again, so a
// [Ledger] decides at the first failure.
func WithTries(ctx context.Context, task string) context.Context {
	s := scopeOf(ctx)
	s.tries = &tries{task: task}
	return withScope(ctx, s)
}

// note counts a failure of a call, and returns all so far.
func (t *tries) note(key uint64, c Call) failures {
	if t.failures == nil {
		t.failures = map[uint64]failures{}
	}
	f := t.failures[key]
	if f.count == 0 {
		f.first = c
	}
	f.count++
	t.failures[key] = f
	return f
}

// find returns the record of a call's tool, and the key of the call. The caller holds the lock.
func (l *Ledger) find(c Call) (*toolRecord, uint64) {
	if l.tools == nil {
		l.seed = maphash.MakeSeed()
		l.tools, l.calls = map[string]*toolRecord{}, map[uint64]callRecord{}
	}
	if len(l.calls) >= maxRemembered {
		clear(l.calls)
	}
	if len(l.tools) >= maxRemembered { // the model can choose the services
		clear(l.tools)
	}
	tool := l.tools[c.Tool]
	if tool == nil {
		tool = &toolRecord{failing: map[uint64]time.Time{}, hung: map[string]hang{}}
		l.tools[c.Tool] = tool
	}
	if len(tool.failing) >= maxRemembered {
		clear(tool.failing)
	}
	return tool, maphash.String(l.seed, c.Tool)*31 + maphash.Bytes(l.seed, c.Input)
}

// Worked records a call that has ended without an error.
func (l *Ledger) Worked(c Call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.worked(c)
	for _, service := range c.Services {
		l.worked(c.to(service))
	}
}

func (l *Ledger) worked(c Call) {
	tool, key := l.find(c)
	if c.Began.After(tool.began) {
		tool.began = c.Began
	}
	if c.Ended.After(tool.ended) {
		tool.ended = c.Ended
	}
	l.calls[key] = callRecord{worked: true}
	delete(tool.failing, key)
	if c.Began.After(tool.hungSince) {
		clear(tool.hung)
	}
}

// Failed judges a call whose error is [Finding].Disputed. It returns nil if the model is to blame, because the call
// keeps failing while other calls of its tool work, with the same service if that is known. Otherwise it returns err as
// an Outage, or asks for another try.
func (l *Ledger) Failed(ctx context.Context, c Call, err error) error {
	t := scopeOf(ctx).tries
	if t == nil {
		return Mark(Outage, err)
	}
	// A call that works with a cache or with another service does not show that this one is up.
	if len(c.Services) > 0 {
		c = c.to(c.Services[len(c.Services)-1])
	}
	l.mu.Lock()
	tool, key := l.find(c)
	f := t.note(key, c)
	if _, known := tool.failing[key]; !known {
		tool.failing[key] = c.Ended
	}
	l.mu.Unlock()

	othersWork := l.othersWork(f.first)
	if !othersWork && f.count == 2 {
		othersWork = l.awaitOthers(ctx, f.first)
	}
	switch {
	case !othersWork:
		return Mark(Outage, err)
	case f.count < enoughFailures:
		return Mark(Neighbour, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(tool.failing, key)
	l.calls[key] = callRecord{worked: l.calls[key].worked, mistaken: true}
	return nil
}

// othersWork reports whether the service of a call has worked for others, although that call has failed.
func (l *Ledger) othersWork(first Call) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	tool, key := l.find(first)
	if !tool.began.Before(first.Ended) {
		return true
	}
	// The rest is for the last calls of a job or a batch, which no other call follows. If an equal call has worked, then
	// the service has changed since.
	known := l.calls[key]
	if known.worked {
		return false
	}
	if since, isFailing := tool.failing[key]; known.mistaken || isFailing && !tool.began.Before(since) {
		return true
	}
	// A call that was under way when the service went down can still work. But then all later calls fail.
	return tool.ended.After(first.Began) && len(tool.failing) == 1
}

// awaitOthers gives the other rollouts some time to call the tool, because the retries of one rollout are over before a
// model has written another reply.
func (l *Ledger) awaitOthers(ctx context.Context, first Call) bool {
	ctx, cancel := context.WithTimeout(ctx, min(witnessWait, outageLimit(ctx)))
	defer cancel()
	tick := time.NewTicker(witnessWait / 50)
	defer tick.Stop()
	for !l.othersWork(first) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// Hung judges a call that has waited until its safety limit. It returns nil if the model is to blame. Otherwise it
// returns err as an outage, because unrelated calls hang too, or it asks for another try.
func (l *Ledger) Hung(ctx context.Context, c Call, err error) error {
	t := scopeOf(ctx).tries
	if t == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	tool, key := l.find(c)
	f := t.note(key, c)
	if len(tool.hung) == 0 {
		tool.hungSince = c.Began
	}
	own := hang{key, strings.Trim(string(c.Input), "{} ") != ""}
	tool.hung[t.task] = own
	// Calls that begin at about the same time reach a service in any order.
	othersWork := tool.began.After(f.first.Began.Add(f.first.Ended.Sub(f.first.Began) / 10))
	switch limit := outageLimit(ctx); {
	case othersWork || !l.hasUnrelated(t.task, own):
		if f.count > 1 {
			// The model's own call must not make the next one that sleeps look like an outage.
			delete(tool.hung, t.task)
			return nil
		}
		// The first call that hangs in an outage looks like one that sleeps. The others run before its next try.
		return Mark(Neighbour, err)
	case limit > 0 && f.count > 1 && c.Ended.Sub(tool.hungSince) > limit:
		return Mark(Gone, fmt.Errorf("%w within %s (run.outage_wait): calls of other tasks hang too: %w", ErrStillGone, limit, err))
	}
	return Mark(Outage, fmt.Errorf("calls of other tasks hang too: %w", err))
}

// hasUnrelated reports whether a call of another task has hung. One with the same arguments does not count, because a
// model that has learned to sleep writes the same call in each task.
func (l *Ledger) hasUnrelated(task string, own hang) bool {
	for _, tool := range l.tools {
		for otherTask, other := range tool.hung {
			if otherTask != task && (other.key != own.key || !own.hasInput) {
				return true
			}
		}
	}
	return false
}

// outageLimit returns the job's run.outage_wait, or 0 outside a job.
func outageLimit(ctx context.Context) time.Duration {
	if outage := scopeOf(ctx).outage; outage != nil {
		return outage.Limit
	}
	return 0
}
