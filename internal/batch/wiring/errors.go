package wiring

import (
	"fmt"

	"focus/internal/fault/secret"
)

// Under puts the name of a part before an error. Nil stays nil.
func Under(part string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", part, err)
}

// Scrubbed returns an error whose text hides secrets as the command line does, since callers print errors. Nil stays nil.
func Scrubbed(err error, secrets *secret.Set) error {
	return Reworded(err, secrets.Scrub)
}

// Reworded returns an error whose text has passed through reword. Nil stays nil.
func Reworded(err error, reword func(string) string) error {
	if err == nil {
		return nil
	}
	return rewordedError{err, reword(err.Error())}
}

type rewordedError struct {
	error
	text string
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.error }
