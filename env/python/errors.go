package python

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
)

// The kinds of errors of Python code. [Error.Cause] puts the part that broke before them,
// such as reward_raised.
const (
	// kindRaised: the code raised an exception.
	kindRaised = "raised"
	// kindLimit: the code took longer than the time limit.
	kindLimit = "time_limit"
	// kindCrashed: two workers ended while they ran the same call.
	kindCrashed = "crashed"
	// kindLost: the worker that had the session has ended.
	kindLost = "lost"
	// kindNumber: the result of a reward is not a number.
	kindNumber = "not_a_number"
	// kindPicture: an environment answered with a picture that cannot be shown.
	kindPicture = "bad_picture"
	// kindUnsupported: the file or its arguments cannot be used.
	kindUnsupported = "unsupported"
	// kindOutage: the code could not reach a service.
	kindOutage = "unreachable"
	// kindShort: the host has run out of something for a sandbox of focus_sandbox.
	kindShort = "host_short"
	// kindJob: no rollout can work, for example because a package is missing.
	kindJob = "setup"
)

// Error says why Python code gave no result.
type Error struct {
	// part is "reward" or "env".
	part, kind string
	// line is where in the user's code it happened, such as score.py:12.
	line string
	text string
	// exception is the name of the type that was raised.
	exception string
	// trace is Python's own account, for people.
	trace string
	// killed says that the worker had to be killed, so its sessions are lost.
	killed bool
	// computed says that the call has used up its CPU time, so it has not waited for anything.
	computed bool
	// disputed is that of a [blame.Finding].
	disputed bool
	// innocent says that another call ended the worker.
	innocent bool
	// evidence is a pointer, because a slice would forbid == on Error.
	evidence *[]blame.Evidence
}

// Evidence returns what the worker knows of an exception and of its causes. It is empty for any other error.
func (e *Error) Evidence() []blame.Evidence {
	if e.evidence == nil {
		return nil
	}
	return *e.evidence
}

func (e *Error) Error() string {
	var b strings.Builder
	if e.line != "" {
		b.WriteString(e.line + ": ")
	}
	b.WriteString(e.text)
	if e.trace != "" {
		b.WriteString("\n" + strings.TrimRight(e.trace, "\n"))
	}
	return b.String()
}

// Cause implements the cause of a [rollout.Failure].
func (e *Error) Cause() string { return e.part + "_" + e.kind }

// Temporary reports whether it may help to play the rollout again.
func (e *Error) Temporary() bool {
	return e.kind != kindCrashed && e.kind != kindUnsupported && e.kind != kindJob
}

// Innocent reports whether the rollout lost its session, but did not end the worker itself.
func (e *Error) Innocent() bool { return e.innocent }

// broken returns the error if the user's code raised it, or took too long.
func broken(err error) (*Error, bool) {
	e, ok := errors.AsType[*Error](err)
	return e, ok && (e.kind == kindRaised || e.kind == kindLimit)
}

// ofOwnCode marks an error of `step` or get_reward if they have ended their worker, or returned what cannot be read.
func ofOwnCode(err error) error {
	e, ok := errors.AsType[*Error](err)
	if ok && !e.innocent && (e.kind == kindCrashed || e.kind == kindLost || e.kind == kindUnsupported) {
		return blame.BrokenCode(err)
	}
	return err
}

// isLost reports whether another call ended the worker that had a session.
func isLost(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.innocent
}

// workerError is the `err` of a frame.
type workerError struct {
	Kind, Type, Message, Trace, Line string
	Evidence                         []blame.Evidence
}

// read returns the error of the user's code that a worker reported.
func (w workerError) read() *Error {
	e := &Error{part: "python", kind: kindRaised, exception: w.Type, line: w.Line, trace: w.Trace}
	switch w.Kind {
	case "limit", "cpu":
		e.kind, e.computed = kindLimit, w.Kind == "cpu"
	case "raised":
		// Without a type, nothing was raised: the code has returned something that is no result.
		if w.Type != "" {
			e.evidence = &w.Evidence
		}
	case "short":
		return &Error{part: "python", kind: kindShort, text: w.Message}
	case "job":
		e.kind = kindJob
	case "unsupported":
		e.kind, e.trace = kindUnsupported, "" // the message says what to do
	}
	e.text = w.Message
	if e.kind != kindLimit && e.kind != kindUnsupported && w.Type != "" {
		e.text = strings.TrimSuffix(w.Type+": "+w.Message, ": ")
	}
	return e
}

// lost returns the error for calls and sessions of a worker that has ended.
func lost(how string, log []string) *Error {
	text := "the Python worker ended with " + how
	if len(log) > 0 {
		text += ". It wrote last:\n" + strings.Join(log, "\n")
	}
	return &Error{part: "python", kind: kindLost, text: text, innocent: true}
}

// blamed returns the same error for the call that ended the worker.
func (e *Error) blamed() *Error {
	out := *e
	out.innocent = false
	return &out
}

// ofJob returns the error of a file that cannot be loaded again. Whatever it raised, no reply is the cause.
func ofJob(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		e.kind = kindJob
	}
	return err
}

// brief returns the first line of the error, without secrets, for a warning.
func (e *Error) brief(ctx context.Context) string {
	first, _, _ := strings.Cut(secret.Of(ctx).Scrub(e.Error()), "\n")
	return fmt.Sprintf("%.300q", first)
}
