package blame

import (
	"errors"
	"strings"

	"focus/internal/text/lazyregexp"
	"focus/rollout"
)

// Resume says whether it helps to resume a run that an error has ended. The values are in the JSON of focus run.
type Resume string

// The answers.
const (
	// ResumeHelps: the same job goes on once the cause has passed.
	ResumeHelps Resume = "yes"
	// ResumeAfterFix: the same job meets the error again until somebody mends its cause, as by installing a package.
	ResumeAfterFix Resume = "after_fix"
	// ResumeCannotHelp: the user's code must change, and a run has only one version of it. Or no task is left.
	ResumeCannotHelp Resume = "no"
	// ResumeUnknown: the error does not show whether its cause can pass.
	ResumeUnknown Resume = "unknown"
)

// ResumeAfter says whether a resume helps after an error.
func ResumeAfter(err error) Resume {
	switch Of(err) {
	case Outage, Gone:
		return ResumeHelps
	case Job, Refused:
		if provesBug(err) {
			return ResumeCannotHelp
		}
		return ResumeAfterFix
	case Policy, Infrastructure:
		// These verdicts only say that no outage was recognised. RuntimeError("the grader is busy") has one of them.
		if provesBug(err) {
			return ResumeCannotHelp
		}
	}
	return ResumeUnknown
}

// raisedType finds the type of the exception where focus writes it: after the line of the user's file, or after the
// exit code of a program or a command. A later match would be a part of the exception's message.
var raisedType = lazyregexp.New(`(?:\.py:\d+|exit code 1|exit status 1; it wrote last): ([\w.]+)`)

// provesBug reports whether the user's code would fail in the same way on the same replies. Only a NameError shows
// that. A TypeError or an AttributeError can come from the odd answer of a service, or from an old package.
func provesBug(err error) bool {
	f, ok := errors.AsType[*rollout.Failure](err)
	if !ok {
		return false
	}
	found := raisedType.FindStringSubmatch(Headline(f.Detail))
	return found != nil && found[1] == "NameError"
}

// Headline returns the first line of an error's text. If that line only announces the output of a process, the last
// line is added, because a traceback ends with its exception.
func Headline(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if len(lines) > 1 && strings.HasSuffix(lines[0], "wrote last:") {
		return lines[0] + " " + strings.TrimSpace(lines[len(lines)-1])
	}
	return lines[0]
}
