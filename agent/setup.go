package agent

import (
	"fmt"

	"focus/rollout"
)

// SetupError says that the context manager or the parser cannot work with the environment, for
// example because a counter for its trigger is missing. Another try does not
// help.
type SetupError struct {
	Task rollout.TaskID
	Err  error
}

func (e *SetupError) Error() string { return fmt.Sprintf("start task %s: %v", e.Task, e.Err) }
func (e *SetupError) Unwrap() error { return e.Err }

// Cause implements the cause of a [rollout.Failure].
func (e *SetupError) Cause() string { return "setup" }

// Temporary returns false.
func (e *SetupError) Temporary() bool { return false }
