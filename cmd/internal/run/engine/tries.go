package engine

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"focus/agent"
	"focus/internal/blame"
	"focus/policy"
	"focus/rollout"
)

// errShed ends a try for which the machine has no memory. Like every shortage it uses no retry, and the log has
// its replies.
var errShed = blame.Shortage(errors.New("the machine had little memory left"))

// tries has the attempts that play now in a job whose rollouts are not light. A try is starting until its first
// request to the model, and settled from then on.
type tries struct {
	// onSettled is called after a try has settled.
	onSettled         func()
	starting, settled atomic.Int64

	mu sync.Mutex
	// byAge has a context.CancelCauseFunc for each try that was not shed, the oldest first.
	byAge list.List
}

func (t *tries) startingCount() int { return int(t.starting.Load()) }
func (t *tries) settledCount() int  { return int(t.settled.Load()) }

// watch calls play, which must ask for its replies through the argument.
func (t *tries) watch(ctx context.Context, replies logged, play func(context.Context, agent.Replies) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t.mu.Lock()
	place := t.byAge.PushBack(cancel)
	t.mu.Unlock()
	t.starting.Add(1)
	watched := &watchedReplies{logged: replies, tries: t}

	err := play(ctx, watched)

	watched.settle() // a try can end without a request
	t.settled.Add(-1)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byAge.Remove(place)
	// A player may take the cancellation for a failure of its program, and score it. So no result counts.
	if wasShed(ctx) {
		return errShed
	}
	return err
}

// wasShed reports whether the try of ctx was ended for its memory.
func wasShed(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errShed) }

// shed ends the younger half of the tries, and keeps at least keep of them. Otherwise the kernel would choose
// what to end, which can be an inference server.
func (t *tries) shed(keep int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	keep = max(keep, t.byAge.Len()/2)
	for t.byAge.Len() > keep {
		cancel := t.byAge.Remove(t.byAge.Back()).(context.CancelCauseFunc)
		cancel(errShed)
	}
}

// watchedReplies notes the first request of a try. It keeps the method Score, which [agent.Replies] does not list.
type watchedReplies struct {
	logged
	tries *tries
	once  sync.Once
}

func (w *watchedReplies) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	w.settle()
	return w.logged.Generate(ctx, p, sp)
}

func (w *watchedReplies) settle() {
	w.once.Do(func() {
		w.tries.starting.Add(-1)
		w.tries.settled.Add(1)
		w.tries.onSettled()
	})
}
