package blame

import (
	"errors"
	"fmt"
	"runtime/debug"
)

// Part is a part of a job. Its name is the cause of a failure whose error names no other.
type Part string

// The parts that the agent calls.
const (
	InEnvironment Part = "environment"
	InManager     Part = "context"
	InPolicy      Part = "policy"
)

// Catch must be deferred by a function that calls the part and returns *err. It turns a panic into that error, and gives
// the error the part as its cause, unless it has one. So the innermost part counts: an environment that a context
// manager calls keeps its errors. The verdict does not change.
func (p Part) Catch(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("panic: %v\n%s", r, debug.Stack())
		if p == InEnvironment {
			*err = BrokenCode(*err)
		}
	}
	if *err == nil {
		return
	}
	if _, named := errors.AsType[causer](*err); !named {
		*err = partError{*err, p}
	}
}

type causer interface {
	error
	Cause() string
}

type partError struct {
	error
	part Part
}

func (e partError) Unwrap() error { return e.error }
func (e partError) Cause() string { return string(e.part) }
