// Package stalefile gets over ESTALE, with which NFS says that a handle of a file is no longer valid. That happens when
// its server fails over. The disk is not broken then, and a new handle usually works.
package stalefile

import (
	"errors"
	"syscall"
)

// attempts is how often [Retry] calls its function at most.
const attempts = 3

// Is reports whether err is about a stale handle.
func Is(err error) bool { return errors.Is(err, syscall.ESTALE) }

// Retry calls use again while it finds a stale handle, and returns its last error. use must open its files anew each
// time, and be safe to repeat.
func Retry(use func() error) (err error) {
	for range attempts {
		err = use()
		if !Is(err) {
			break
		}
	}
	return err
}
