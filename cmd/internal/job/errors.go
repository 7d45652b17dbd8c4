package job

import "errors"

// Callers recognise these errors to add advice in their own terms, such as the name of a flag.
var (
	ErrStopped   = errors.New("stopped before anything started")
	ErrOtherCode = errors.New("has changed since the run was started")
	ErrBadRow    = errors.New("the tasks before this row are written")
	ErrNewReply  = errors.New("the job needs a new reply, but it was started without a server")
)

// RefusedError says that a job cannot start. Nothing was played.
type RefusedError struct{ error }

// Refused returns err as a [*RefusedError].
func Refused(err error) error { return &RefusedError{err} }

func (e *RefusedError) Unwrap() error { return e.error }

// OutputError says that the output folder cannot be used. Nothing was played.
type OutputError struct{ error }

func (e *OutputError) Unwrap() error { return e.error }
