package blame

import "errors"

// CauseBadTask is the cause of the failures of a task that is left out, because no reply could get its reward.
const CauseBadTask = "bad_task"

type badTask struct{ error }

func (b badTask) Unwrap() error { return b.error }
func (badTask) Cause() string   { return CauseBadTask }

// BadTask marks an error as [Refused] for a fault of one task. Such a failure says nothing about the servers of
// a job, so any number of them in a row does not stop it.
func BadTask(err error) error { return Mark(Refused, badTask{err}) }

// IsBadTask reports whether an error comes from [BadTask].
func IsBadTask(err error) bool {
	_, bad := errors.AsType[badTask](err)
	return bad
}
