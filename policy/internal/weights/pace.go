package weights

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// maxSlowdown is how many times as long as another replica one may take for the same step, beyond [answerLimit].
const maxSlowdown = 4

// Patience returns the time limit for work that has taken another replica this long.
func Patience(took time.Duration) time.Duration { return answerLimit + maxSlowdown*took }

var errSilent = errors.New("gave no answer")

// together is like [each], for a step that is the same work on each replica. A large model is slow on all of them, so
// only a replica that has finished the step sets a time limit for the others. what names the step in their errors.
func together(ctx context.Context, all []*replica, what string, step func(*replica, context.Context) error) {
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
				// One fast replica among many may only have had the files in its page cache, so it counts for less.
				limit = time.After(time.Until(began.Add(Patience(time.Since(began)) * time.Duration(max(1, waiting/finished)))))
			} else if errors.Is(context.Cause(ctx), errSilent) {
				r.err = fmt.Errorf("%w to %s within %s, although another replica did", errSilent, what, time.Since(began).Round(time.Second))
			}
		}
	}
}
