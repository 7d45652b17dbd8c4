package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"focus/internal/config"
	"focus/internal/fault/backoff"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
)

// outageAtOpen says that a worker cannot open the job because a server is down. The owner has opened the same job,
// so the server may come back.
type outageAtOpen struct {
	error
	// limit is run.outage_wait.
	limit time.Duration
}

// isOutage reports whether an error in opening a job says that a server is down.
func isOutage(err error) bool {
	verdict := blame.Of(config.Found(err))
	return verdict == blame.Gone || verdict == blame.Outage
}

// afterFailedOpen returns the error that ends a session whose job cannot be opened.
//
// A worker waits for a server outside of a session. Inside, it would hold up a pause, and might then open the job with
// the name of older weights.
func (s *session) afterFailedOpen(err error) error {
	outage, ok := errors.AsType[outageAtOpen](err)
	if !ok {
		return UnfitError{err}
	}
	if s.waited >= outage.limit {
		return gaveUp(blame.Gone, "server", fmt.Sprintf("%v within %s (run.outage_wait): %v", blame.ErrStillGone, outage.limit, err))
	}
	s.metOutage = true
	s.warnings.Warn(notice.ServerGone, fmt.Sprintf("worker %s cannot begin, because a server is gone; it waits up to %s (run.outage_wait): %v", s.Name, outage.limit, err))
	return errOver
}

// outageWait adds up the time for which a worker has tried to open its job. The wait for the owner does not count,
// because the servers may sleep during a pause.
type outageWait struct {
	tries  int
	waited time.Duration
}

// pause waits before the next try. The last one began at the given time.
func (o *outageWait) pause(ctx context.Context, began time.Time) {
	sleep(ctx, backoff.Doubling{First: 200 * time.Millisecond, Longest: 5 * time.Second}.Delay(o.tries, 0), nil)
	o.tries++
	o.waited += time.Since(began)
}
