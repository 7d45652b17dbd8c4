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
	if err == nil {
		return nil
	}
	return scrubbedError{err, secrets}
}

type scrubbedError struct {
	error
	secrets *secret.Set
}

func (e scrubbedError) Error() string { return e.secrets.Scrub(e.error.Error()) }
func (e scrubbedError) Unwrap() error { return e.error }
