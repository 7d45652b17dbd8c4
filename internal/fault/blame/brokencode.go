package blame

import "errors"

type brokenCode struct{ error }

func (b brokenCode) Unwrap() error { return b.error }

// BrokenCode marks an error with which an environment's own code has failed a rollout, as by a panic. The verdict
// stays as it is, so the rollout is tried again. If it still fails, the job stops, because a reply may be the cause.
func BrokenCode(err error) error {
	if err == nil {
		return nil
	}
	return brokenCode{err}
}

// IsBrokenCode reports whether [BrokenCode] has marked an error.
func IsBrokenCode(err error) bool { return errors.As(err, new(brokenCode)) }
