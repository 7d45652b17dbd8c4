package engine

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"focus/agent"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// errShed is the error of a try that was cancelled because the machine had little free memory. Like every shortage it
// uses no retry, and the log keeps the try's replies.
var errShed = blame.Shortage(errors.New("the machine had little memory left"))

// tries tracks the running attempts of a job whose rollouts use Python or processes. A try counts as starting until its
// first request to the model, and as settled from then on.
type tries struct {
	// onSettled is called when a try has made its first request to the model, so that another one may start.
	onSettled         func()
	starting, settled atomic.Int64

	mu sync.Mutex
	// byAge has the context.CancelCauseFunc of each running try that was not cancelled for memory, the oldest first.
	byAge list.List
}

func (t *tries) startingCount() int { return int(t.starting.Load()) }
func (t *tries) settledCount() int  { return int(t.settled.Load()) }

// watch runs one try, counts it, and cancels it if memory gets short. play must ask for its replies through its
// argument, so that its first request is seen.
func (t *tries) watch(ctx context.Context, replies loggedPolicy, play func(context.Context, agent.Replies) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t.mu.Lock()
	place := t.byAge.PushBack(cancel)
	t.mu.Unlock()
	t.starting.Add(1)
	watched := &watchedReplies{loggedPolicy: replies, tries: t}

	err := play(ctx, watched)

	// A try that ends without any request to the model stops counting as starting too.
	watched.settle()
	t.settled.Add(-1)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byAge.Remove(place)
	// No result of a try that was cancelled for memory counts. A player may take the cancellation for a failure of its
	// program, and score it.
	if wasShed(ctx) {
		return errShed
	}
	return err
}

// wasShed reports whether a try was cancelled because the machine had little free memory.
func wasShed(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errShed) }

// shed cancels the younger half of the running tries to free memory, but leaves at least keep of them. Otherwise the
// kernel would choose what to kill, which can be an inference server.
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
	loggedPolicy
	tries *tries
	once  sync.Once
}

func (w *watchedReplies) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	w.settle()
	return w.loggedPolicy.Generate(ctx, p, sp)
}

func (w *watchedReplies) settle() {
	w.once.Do(func() {
		w.tries.starting.Add(-1)
		w.tries.settled.Add(1)
		w.tries.onSettled()
	})
}
