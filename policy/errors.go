package policy

import (
	"errors"
	"fmt"
)

// Errors that a caller handles in its own way.
var (
	// ErrContextFull: the prompt leaves no room for a reply. The agent compacts
	// the conversation or ends the rollout.
	ErrContextFull = errors.New("prompt leaves no room in the model's window")
	// ErrRewritten: the template renders the history in another way than it was
	// sampled, and the run has `history: fail`.
	ErrRewritten = errors.New("chat template rewrites the history")
	// ErrInexact: the server does not accept or return exact token ids.
	ErrInexact = errors.New("policy does not exchange exact token ids")
	// ErrEcho: the server used another prompt than it was sent. None of its
	// replies can be trusted, so the run must stop.
	ErrEcho = errors.New("server used another prompt than it was sent")
	// ErrWeightsKept is an error of [Backend.LoadWeights] after which the policy has the same weights as before.
	ErrWeightsKept = errors.New("the old weights stay")
	// ErrUnimplemented is the error of a method that a [Backend] lacks. The call has changed nothing.
	ErrUnimplemented = errors.New("the policy cannot do this")
	// ErrNoPictures: a conversation has a picture, and the policy cannot prove that the model would see it.
	// That is a fault of the job, so the run must stop.
	ErrNoPictures = errors.New("the policy cannot take images")
	// ErrNoServer is an error of [Abilities.Probe]: nothing answers at the server's address.
	ErrNoServer = errors.New("no server answers")
)

// Kind is the kind of a request's failure.
type Kind string

const (
	// KindUnreachable: no answer, or the connection broke.
	KindUnreachable Kind = "unreachable"
	// KindOverloaded: 429 or 503.
	KindOverloaded Kind = "overloaded"
	// KindServer: any other 5xx.
	KindServer Kind = "server_error"
	// KindRefused: any other 4xx. The same request would be refused again.
	KindRefused Kind = "refused"
	// KindTimeout: no reply within the generate timeout.
	KindTimeout Kind = "generate_timeout"
	// KindAborted: the server stopped the request before a usable reply.
	KindAborted Kind = "aborted"
	// KindBadReply: the reply failed a check. Examples are ids and logprobs of
	// different length, impossible logprobs, and an echo that differs from the
	// prompt.
	KindBadReply Kind = "bad_reply"
)

// Error is a failed request.
type Error struct {
	Kind   Kind
	Server string
	// Status is the HTTP status, 0 when there was none.
	Status int
	// Detail explains the failure.
	Detail string
	Err    error
}

func (e *Error) Error() string {
	s := fmt.Sprintf("generate on %s: %s", e.Server, e.Kind)
	if e.Status != 0 {
		s += fmt.Sprintf(" (status %d)", e.Status)
	}
	if e.Detail != "" {
		s += ": " + e.Detail
	}
	if e.Err != nil && e.Err.Error() != "" {
		s += ": " + e.Err.Error()
	}
	return s
}

func (e *Error) Unwrap() error { return e.Err }

// Cause implements the cause of a [rollout.Failure].
func (e *Error) Cause() string { return string(e.Kind) }

// Temporary reports whether the same request can succeed later.
func (e *Error) Temporary() bool { return e.Kind != KindRefused }

// TemplateError says that the model's chat template cannot render a
// conversation, or rewrites its history in a run that forbids that
// ([ErrRewritten]). It would refuse the same conversation again, and the server
// is not the reason.
type TemplateError struct{ Err error }

func (e *TemplateError) Error() string { return "chat template: " + e.Err.Error() }
func (e *TemplateError) Unwrap() error { return e.Err }

// Cause implements the cause of a [rollout.Failure].
func (e *TemplateError) Cause() string { return "template_refused" }

// Temporary returns false.
func (e *TemplateError) Temporary() bool { return false }
