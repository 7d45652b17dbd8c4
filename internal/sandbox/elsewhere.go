package sandbox

import "errors"

// ErrElsewhere says that something needs a sandbox, and that this process owns a run whose workers make them.
var ErrElsewhere = errors.New("the owner of a run with workers makes no sandbox")

// LeftToWorkers reports whether the caller must leave out what needs a sandbox. If so, it notes that only the
// workers will know whether the job can be played. j is nil outside a job.
func (j *Job) LeftToWorkers() bool {
	if j == nil || !j.Elsewhere {
		return false
	}
	j.leftOut.Store(true)
	return true
}

// Unchecked reports whether a caller of [Job.LeftToWorkers] has left something out.
func (j *Job) Unchecked() bool { return j.leftOut.Load() }

// UnfitError says that a machine cannot make the sandboxes of a job. Another worker may.
type UnfitError struct{ Err error }

func (e UnfitError) Error() string { return e.Err.Error() }
func (e UnfitError) Unwrap() error { return e.Err }
