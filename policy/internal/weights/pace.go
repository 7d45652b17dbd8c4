package weights

import (
	"cmp"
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

// doubtedPatience is the time that a load gets while no replica can show that it has done one.
const doubtedPatience = 10 * time.Minute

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

// readingWeights is like [together], for a step that reads all the weights. A broken replica can answer at once without
// doing that, so the others always get the time that the size of the checkpoint and the last update suggest.
func (u *Update) readingWeights(ctx context.Context, all []*replica, step pacedStep) {
	h := u.History
	step.usual = u.usualTime(step.what)
	if h.took == nil {
		h.took = map[string]time.Duration{}
	}
	h.took[step.what] = cmp.Or(step.on(ctx, all), h.took[step.what])
}

// usualTime returns the time that the last update and the size of the checkpoint suggest for a step that reads it.
func (u *Update) usualTime(what string) time.Duration {
	if u.Checkpoint == nil {
		return u.History.took[what]
	}
	return max(u.History.took[what], time.Duration(u.Checkpoint.Bytes/readRate)*time.Second)
}

// on runs the step on all replicas, and returns the time of the slowest one that has finished, or 0.
func (s pacedStep) on(ctx context.Context, all []*replica) (slowest time.Duration) {
	began := time.Now()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	longest := doubtedPatience
	if deadline, ok := ctx.Deadline(); ok {
		longest = min(longest, time.Until(deadline)/2) // the replicas that have finished must still resume
	}
	stepping := withoutError(all)
	ended := make(chan *replica)
	for _, r := range stepping {
		go func() {
			r.err = s.run(r, ctx)
			if r.err != nil && errors.Is(context.Cause(ctx), errSilent) {
				r.err = fmt.Errorf("%w to %s within %s, although another replica did", errSilent, s.what, time.Since(began).Round(time.Second))
			}
			ended <- r
		}()
	}
	var limit <-chan time.Time
	var finished []*replica
	for waiting := len(stepping); waiting > 0; {
		select {
		case <-limit:
			left := longest - time.Since(began)
			if left > 0 && s.wasDone != nil && !slices.ContainsFunc(finished, func(r *replica) bool { return s.wasDone(r, ctx) }) {
				// A replica that has only pretended would push out the healthy ones, whose checksums expose it.
				limit = time.After(left)
				continue
			}
			giveUp(errSilent)
		case r := <-ended:
			waiting--
			if r.err == nil {
				finished = append(finished, r)
				slowest = time.Since(began)
				// One fast replica among many may only have had the files in its page cache, so it counts for less.
				limit = time.After(time.Until(began.Add(Patience(max(slowest, s.usual)) * time.Duration(max(1, waiting/len(finished))))))
			}
		}
	}
	return slowest
}
