package scoring

import (
	"errors"
	"fmt"

	"focus/rollout"
)

// The values of the key on_error, which says what a rollout gets if the user's code breaks. Without one, the job stops.
const (
	OnErrorZero = "zero"
	OnErrorSkip = "skip"
)

// CheckOnError returns an error unless value is one of the key on_error, or empty.
func CheckOnError(value string) error {
	if value != "" && value != OnErrorZero && value != OnErrorSkip {
		return fmt.Errorf("on_error: %q is neither %s nor %s; leave the key out to stop the job at an error", value, OnErrorZero, OnErrorSkip)
	}
	return nil
}

// CauseNoReward is the cause of a rollout whose agent program has returned no score, although the job needs one.
const CauseNoReward = "no_reward"

type builtInError struct{ error }

func (e builtInError) Unwrap() error { return e.error }

// OfBuiltIn marks a failure as that of a reward that comes with focus. The user cannot mend its code, so the job does
// not stop for it.
func OfBuiltIn(f *rollout.Failure) *rollout.Failure {
	if f == nil {
		return nil
	}
	marked := *f
	marked.Err = builtInError{f.Err}
	if f.Err == nil {
		marked.Err = builtInError{errors.New(f.Detail)}
	}
	return &marked
}

// IsOfBuiltIn reports whether [OfBuiltIn] has marked a failure.
func IsOfBuiltIn(f *rollout.Failure) bool { return errors.As(f, new(builtInError)) }
