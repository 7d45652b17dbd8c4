package env

import (
	"errors"

	"focus/internal/fault/blame"
)

type outage struct{ error }

func (o outage) Unwrap() error { return o.error }

// Outage marks an error of a tool, an environment or a reward: a service that the code needs is down. The rollout
// is tried again, and if the outage lasts, its group is left for a resumed run. It is never scored.
// Outage returns nil for nil.
func Outage(err error) error {
	if err == nil {
		return nil
	}
	return blame.Mark(blame.Outage, outage{err})
}

// isOutage reports whether an error comes from [Outage].
func isOutage(err error) bool {
	_, ok := errors.AsType[outage](err)
	return ok
}
