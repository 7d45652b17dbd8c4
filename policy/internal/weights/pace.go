package weights

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// maxSlowdown is how many times as long as another replica one may take for the same step, beyond [answerLimit].
const maxSlowdown = 4

// Patience returns the time limit for work that has taken another replica this long.
func Patience(took time.Duration) time.Duration { return answerLimit + maxSlowdown*took }

// readRate is the speed, in bytes a second, from which a checkpoint's size gives the usual time to read it.
const readRate = 1 << 30

// timeToFinish is the part of an update's time that no step spends waiting for late replicas, because the others must
// still be checked and resumed.
const timeToFinish = 5 * time.Minute

var errSilent = errors.New("gave no answer")

// pacedStep is a step that is the same work on each replica. A large model is slow on all of them, so only a replica
// that has finished the step sets a time limit for the others.
type pacedStep struct {
	// what names the step in the errors of replicas that are too late.
	what string
	run  func(*replica, context.Context) error
	// usual is the least time that the step counts as having taken.
	usual time.Duration
	// wasDone reports whether a replica that has finished has really done the work. It may be nil. It is asked only when
	// others are about to be given up on.
	wasDone func(*replica, context.Context) bool
}

// together is like [each], for a [pacedStep].
func together(ctx context.Context, all []*replica, what string, run func(*replica, context.Context) error) {
	pacedStep{what: what, run: run}.on(ctx, all)
}

// usualTime returns the time that the last update and the size of the checkpoint suggest for a step that reads it. A
// broken replica can answer at once without doing that, so the others always get this time.
func (u *Update) usualTime(what string) time.Duration {
	if u.Checkpoint == nil {
		return u.History.took[what]
	}
	return max(u.History.took[what], time.Duration(u.Checkpoint.Bytes/readRate)*time.Second)
}

// longestWait returns how long the replicas that have finished a step can wait for the others.
func longestWait(ctx context.Context) time.Duration {
	left := timeLimit
	if deadline, ok := ctx.Deadline(); ok {
		left = time.Until(deadline)
	}
	return max(left/2, left-timeToFinish)
}

// on runs the step on all replicas, and returns the time of the slowest one that has finished, or 0.
func (s pacedStep) on(ctx context.Context, all []*replica) (slowest time.Duration) {
	began := time.Now()
	paced, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	stepping := withoutError(all)
	ended := make(chan *replica)
	for _, r := range stepping {
		go func() {
			r.err = s.run(r, paced)
			if r.err != nil && errors.Is(context.Cause(paced), errSilent) {
				r.err = fmt.Errorf("%w to %s within %s, although another replica did", errSilent, s.what, time.Since(began).Round(time.Second))
			}
			ended <- r
		}()
	}
	var limit <-chan time.Time
	var finished []*replica
	var latest time.Time
	for waiting := len(stepping); waiting > 0; {
		select {
		case <-limit:
			if time.Now().Before(latest) && s.wasDone != nil && !slices.ContainsFunc(finished, func(r *replica) bool { return s.wasDone(r, ctx) }) {
				// A replica that has only pretended would push out the healthy ones, without which nothing may expose it.
				limit = time.After(time.Until(latest))
				continue
			}
			giveUp(errSilent)
		case r := <-ended:
			waiting--
			if r.err == nil {
				finished = append(finished, r)
				slowest = time.Since(began)
				latest = time.Now().Add(longestWait(ctx))
				// One fast replica among many may only have had the files in its page cache, so it counts for less.
				patience := Patience(max(slowest, s.usual)) * time.Duration(max(1, waiting/len(finished)))
				limit = time.After(min(patience-slowest, time.Until(latest)))
			}
		}
	}
	return slowest
}
