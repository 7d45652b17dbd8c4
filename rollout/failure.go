package rollout

import "errors"

// FailureClass says what happens to a rollout after a failure.
type FailureClass string

const (
	// FailureVisible: the model reads about the failure in an observation and can
	// recover.
	FailureVisible FailureClass = "model_visible"
	// FailureTask ends this rollout. The rollout is kept, with the cause.
	FailureTask FailureClass = "task"
	// FailureInfrastructure cannot be the policy's fault. The rollout is tried
	// again; if that fails too, it is reported as failed and gets no score.
	FailureInfrastructure FailureClass = "infrastructure"
)

// Failure is part of a result. A Go error, by contrast, means that focus or its
// infrastructure broke.
type Failure struct {
	Class FailureClass
	// Cause is a short identifier that never changes, such as "tool_timeout", so
	// that failures can be counted.
	Cause string
	// Detail is an explanation for people.
	Detail string
	// Err is the error behind the failure, if there is one. It is not stored.
	Err error `json:"-"`
}

// Unwrap returns Err.
func (f *Failure) Unwrap() error { return f.Err }

func (f *Failure) Error() string {
	if f.Detail == "" {
		return f.Cause
	}
	return f.Cause + ": " + f.Detail
}

// causer is an error with a cause for [Failure].Cause.
type causer interface {
	error
	Cause() string
}

// InfrastructureFailure turns an error of a policy or an environment into a
// failure. When the error has no Cause method, the cause is fallback.
func InfrastructureFailure(err error, fallback string) *Failure {
	cause := fallback
	if c, ok := errors.AsType[causer](err); ok {
		cause = c.Cause()
	}
	return &Failure{Class: FailureInfrastructure, Cause: cause, Detail: err.Error()}
}
