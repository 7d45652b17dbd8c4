package remote

import "fmt"

// Cause says what went wrong between focus and a server. Failed rollouts are counted by
// it.
type Cause string

const (
	// Unreachable: the server cannot be reached. It may come back.
	Unreachable Cause = "environment_unreachable"
	// Lost: the session or the connection ended in the middle of a rollout.
	Lost Cause = "environment_lost"
	// Broken: the server answered that it failed, gave an answer that cannot be read, or
	// ended when focus started it.
	Broken Cause = "environment_broken"
	// Outage: the server answers, but a service behind it does not.
	Outage Cause = "environment_outage"
	// Refused: the server refuses this task or request, and would refuse it again.
	Refused Cause = "environment_refused"
)

// Error is a failure of a server or of the connection to it. The policy is never the
// reason.
type Error struct {
	Why Cause
	// Server is its address or its command.
	Server string
	Err    error
}

func (e *Error) Error() string { return fmt.Sprintf("server %s: %v", e.Server, e.Err) }
func (e *Error) Unwrap() error { return e.Err }

// Cause implements the cause of a [rollout.Failure].
func (e *Error) Cause() string { return string(e.Why) }

// Temporary reports whether the rollout is worth another try.
func (e *Error) Temporary() bool { return e.Why != Refused }
