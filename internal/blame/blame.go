package blame

import (
	"errors"
	"net"
	"net/http"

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
	if v == Policy {
		f.Class = rollout.FailureTask
	}
	return f
}

// Of returns the verdict of an error or a [rollout.Failure], and "" for nil. Code outside this
// module has no marks. Its error is Refused if it has a Cause and is not Temporary, and of a
// Neighbour if it is Innocent.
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

// OfConnection returns the verdict of a request without an answer. The server is Gone if no
// connection could be made. One that broke later can be the fault of this request alone.
func OfConnection(err error) Verdict {
	if e, ok := errors.AsType[*net.OpError](err); ok && (e.Op == "dial" || e.Op == "proxyconnect") {
		return Gone
	}
	return Infrastructure
}

// StatusOverloaded is what Anthropic's API sends instead of 503.
const StatusOverloaded = 529

// OfStatus returns the verdict of an HTTP status that is no success.
func OfStatus(status int) Verdict {
	switch {
	case status == http.StatusTooManyRequests, status == http.StatusBadGateway, status == http.StatusServiceUnavailable, status == StatusOverloaded:
		return Gone
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return Job
	case status >= 500, status == http.StatusRequestTimeout:
		return Infrastructure
	}
	return Refused
}
