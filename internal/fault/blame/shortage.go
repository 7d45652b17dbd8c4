package blame

import "errors"

// CauseShortage is the cause of a failure for which the host had too little memory, disk or processes.
const CauseShortage = "host_short"

type shortage struct{ error }

func (s shortage) Unwrap() error { return s.error }
func (shortage) Cause() string   { return CauseShortage }

// Shortage marks an error as [Neighbour], because the host has run out of something below a sandbox's own
// limit. Its text says what ran out and what to change. Package throttle tries such work again.
func Shortage(err error) error { return Mark(Neighbour, shortage{err}) }

// ShortageIn returns the error that was given to [Shortage], without what callers have added, or nil.
func ShortageIn(err error) error {
	if s, ok := errors.AsType[shortage](err); ok {
		return s
	}
	return nil
}

// IsShortage reports whether an error comes from [Shortage], and has got no other verdict since.
func IsShortage(err error) bool { return ShortageIn(err) != nil && Of(err) == Neighbour }
