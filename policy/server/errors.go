package server

import (
	"errors"
	"fmt"

	"focus/internal/fault/blame"
	"focus/policy"
)

// errReroute says that a request must go back to the pool for a replica, because its replica is paused or gets no more
// work. That does not count as a retry.
var errReroute = errors.New("the replica gets no more work")

// kindOf returns the kind of a [policy.Error], and "" for any other error.
func kindOf(err error) policy.Kind {
	if e, ok := errors.AsType[*policy.Error](err); ok {
		return e.Kind
	}
	return ""
}

// statusOf returns the HTTP status in an error, or 0 if the error is not the answer of a server.
func statusOf(err error) int {
	if e, ok := errors.AsType[*policy.Error](err); ok {
		return e.Status
	}
	return 0
}

// neverSent reports whether a request failed because no connection could be made.
func neverSent(err error) bool { return blame.OfConnection(err) == blame.Gone }

// describeFailure turns the error of a short request into a statement about its server, such as "is not ready yet".
// The caller puts the name of the server in front.
func describeFailure(err error) error {
	e, ok := errors.AsType[*policy.Error](err)
	switch {
	case !ok:
		return err
	case e.Kind == policy.KindBadReply:
		return e.Err
	case e.Kind == policy.KindUnreachable:
		return blame.Mark(blame.Gone, fmt.Errorf("%w (%w); start the server or correct url", policy.ErrNoServer, rootCause(e)))
	case blame.Of(e) == blame.Job:
		return blame.Mark(blame.Job, fmt.Errorf("status %d, %s", e.Status, e.Detail))
	case blame.Of(e) == blame.Gone:
		return blame.Mark(blame.Gone, fmt.Errorf("is not ready yet (status %d: %s); wait until it has loaded its model", e.Status, e.Detail))
	case e.Status == 0:
		return blame.Mark(blame.Gone, errors.New(e.Detail))
	case e.Temporary():
		return blame.Mark(blame.Outage, fmt.Errorf("answers a short request with status %d: %s", e.Status, e.Detail))
	}
	return fmt.Errorf("refuses a short request with status %d: %s", e.Status, e.Detail)
}

// rootCause returns the innermost error, such as "connection refused".
func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}
