package blame

import (
	"errors"

	"focus/rollout"
)

// Verdict says who caused an error. The package doc has the table.
type Verdict string

// The verdicts.
const (
	Policy         Verdict = "policy"
	Infrastructure Verdict = "infrastructure"
	Refused        Verdict = "refused"
	Neighbour      Verdict = "neighbour"
	Outage         Verdict = "outage"
	Gone           Verdict = "gone"
	Job            Verdict = "job"
)

type marked struct {
	error
	verdict Verdict
}

func (m marked) Unwrap() error { return m.error }

// Mark returns err with a verdict, and the same text. It returns nil for nil.
func Mark(v Verdict, err error) error {
	if err == nil {
		return nil
	}
	return marked{err, v}
}

// Failure returns err as part of a result, with the class that its verdict gives it.
func Failure(v Verdict, cause string, err error) *rollout.Failure {
	f := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: cause, Detail: err.Error(), Err: Mark(v, err)}
	// Only a failure of this class can be scored, for example by `on_error: zero`.
	if v == Policy {
		f.Class = rollout.FailureTask
	}
	return f
}

// Of returns the verdict of an error or a [rollout.Failure], and "" for nil.
//
// Code outside this module cannot call [Mark]. It has env.Outage, and says more with methods of its errors. An error
// whose method Innocent returns true is Neighbour. One with a method Cause, and a method Temporary that
// returns false, is Refused.
func Of(err error) Verdict {
	if err == nil {
		return ""
	}
	if m, ok := errors.AsType[marked](err); ok {
		return m.verdict
	}
	if f, ok := errors.AsType[*rollout.Failure](err); ok && f.Class != rollout.FailureInfrastructure {
		return Policy
	}
	if e, ok := errors.AsType[innocent](err); ok && e.Innocent() {
		return Neighbour
	}
	if e, ok := errors.AsType[temporary](err); ok && !e.Temporary() {
		return Refused
	}
	// An unknown error must not become a reward: the model would be punished for a bug in a server.
	return Infrastructure
}

type innocent interface {
	error
	Innocent() bool
}

// temporary asks for Cause too, because the errors of package net call a refused connection permanent.
type temporary interface {
	error
	Cause() string
	Temporary() bool
}
