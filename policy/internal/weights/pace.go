package weights

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// maxSlowdown is how many times as long as another replica one may take for the same step, beyond [answerLimit].
const maxSlowdown = 4

// Patience returns the time limit for work that has taken another replica this long.
func Patience(took time.Duration) time.Duration { return answerLimit + maxSlowdown*took }

// readRate is the speed, in bytes a second, from which a checkpoint's size gives the usual time to read it.
const readRate = 1 << 30

var errSilent = errors.New("gave no answer")

// together is like [each], for a step that is the same work on each replica. A large model is slow on all of them, so
// only a replica that has finished the step sets a time limit for the others. what names the step in their errors.
func together(ctx context.Context, all []*replica, what string, step func(*replica, context.Context) error) {
	paced(ctx, all, what, 0, step)
}

// readingWeights is like [together], for a step that reads all the weights. A broken replica can answer at once without
// doing that, so the others always get the time that the size of the checkpoint and the last update suggest.
func (u *Update) readingWeights(ctx context.Context, all []*replica, what string, step func(*replica, context.Context) error) {
	h := u.History
	usual := h.took[what]
	if u.Checkpoint != nil {
		usual = max(usual, time.Duration(u.Checkpoint.Bytes/readRate)*time.Second)
	}
	if h.took == nil {
		h.took = map[string]time.Duration{}
	}
	h.took[what] = cmp.Or(paced(ctx, all, what, usual, step), h.took[what])
}

// paced runs a step on all replicas. One that is faster than usual counts as if it had taken that long. paced returns the
// time of the slowest one that has finished, or 0.
func paced(ctx context.Context, all []*replica, what string, usual time.Duration, step func(*replica, context.Context) error) (slowest time.Duration) {
	began := time.Now()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	stepping := withoutError(all)
	ended := make(chan *replica)
	for _, r := range stepping {
		go func() {
			r.err = step(r, ctx)
			ended <- r
		}()
	}
	var limit <-chan time.Time
	for waiting, finished := len(stepping), 0; waiting > 0; {
		select {
		case <-limit:
			giveUp(errSilent)
		case r := <-ended:
			waiting--
			if r.err == nil {
				finished++
				slowest = time.Since(began)
				// One fast replica among many may only have had the files in its page cache, so it counts for less.
				limit = time.After(time.Until(began.Add(Patience(max(slowest, usual)) * time.Duration(max(1, waiting/finished)))))
			} else if errors.Is(context.Cause(ctx), errSilent) {
				r.err = fmt.Errorf("%w to %s within %s, although another replica did", errSilent, what, time.Since(began).Round(time.Second))
			}
		}
	}
	return slowest
}
