package rundir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/gofrs/flock"
)

// ErrBusy means that the folder is locked.
var ErrBusy = errors.New("another focus process is writing to it")

// ErrNoLocks means that the file system has no locks, as Lustre without the option flock.
var ErrNoLocks = errors.New("its file system has no locks, so take care that no second focus process writes to it")

// Lock makes the folder of a run and locks it for this process. After [ErrNoLocks] the result can be
// closed too.
func Lock(dir string) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("make output folder: %w", err)
	}
	f := flock.New(filepath.Join(dir, lockName), flock.SetFlag(os.O_CREATE|os.O_RDWR), flock.SetPermissions(0o644))
	// A process that only looks at the run has a shared lock for a moment. So TryLock is repeated
	// until it succeeds, or until a writer has the lock.
	for !Running(dir) {
		locked, err := f.TryLock()
		switch {
		case errors.Is(err, errors.ErrUnsupported), errors.Is(err, syscall.ENOLCK):
			return f, fmt.Errorf("output %s: %w", dir, ErrNoLocks)
		case err != nil:
			return nil, fmt.Errorf("lock output folder %s: %w", dir, err)
		case locked:
			return f, nil
		}
	}
	return nil, fmt.Errorf("output %s: %w", dir, ErrBusy)
}

// Running reports whether a process is writing the run in dir.
func Running(dir string) bool {
	f := flock.New(filepath.Join(dir, lockName), flock.SetFlag(os.O_RDONLY))
	free, err := f.TryRLock()
	return errors.Join(err, f.Close()) == nil && !free
}
