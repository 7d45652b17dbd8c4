package sandbox

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// tempPrefix must stay, so that a start also removes the folders that an older release has left.
const tempPrefix = "focus-shown-"

// lockedPrefix begins the names of folders that are locked while they are in use. An older release locks none,
// so only the link in its host's folder shows that one of its folders is stale.
const lockedPrefix = tempPrefix + "locked-"

// TempDir makes a folder for [Spec].ReadOnlyMounts. [Host.Close] removes it, or after a kill the next start.
//
// The host's own folder has only a link to it. That folder often lies below /root, which an image closes to
// the user of its task.
func (h *Host) TempDir() (string, error) {
	parent, err := filepath.Abs(os.TempDir())
	if err != nil {
		return "", err
	}
	for range 3 {
		dir, err := os.MkdirTemp(parent, lockedPrefix)
		if err != nil {
			return "", err
		}
		lock, err := lockFolder(dir)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.EWOULDBLOCK) {
			continue // another start has taken the new folder for a stale one
		}
		// Some file systems have no locks. No other start gets one there either, so the folder is safe.
		if err == nil {
			h.mu.Lock()
			h.tempLocks = append(h.tempLocks, lock)
			h.mu.Unlock()
		}
		return dir, os.Symlink(dir, filepath.Join(h.jobDir, filepath.Base(dir)))
	}
	return "", fmt.Errorf("other processes remove each new folder in %s: set TMPDIR to another one", parent)
}

// lockFolder locks a folder until the file is closed or the process ends. It does not wait.
func lockFolder(dir string) (*os.File, error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if err == nil {
		_, err = os.Lstat(dir) // the last holder may have removed it
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// closeTemp removes the folders of [Host.TempDir].
func (h *Host) closeTemp() error {
	err := removeTemp(h.jobDir)
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, lock := range h.tempLocks {
		err = errors.Join(err, lock.Close())
	}
	h.tempLocks = nil
	return err
}

// removeTemp removes the folders of [Host.TempDir] that the folder of a host links to.
func removeTemp(jobDir string) (err error) {
	entries, _ := os.ReadDir(jobDir) // it may be gone
	for _, e := range entries {
		dir, _ := os.Readlink(filepath.Join(jobDir, e.Name())) // most entries are no links
		if strings.HasPrefix(filepath.Base(dir), tempPrefix) {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	return err
}

// removeStaleTemp removes the folders that killed jobs have left, whatever their sandbox.dir was.
func removeStaleTemp() {
	entries, _ := os.ReadDir(os.TempDir()) // then nothing was made there either
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), lockedPrefix) {
			continue
		}
		dir := filepath.Join(os.TempDir(), e.Name())
		if lock, err := lockFolder(dir); err == nil {
			_ = os.RemoveAll(dir) // it may belong to another user, or the next start tries again
			_ = lock.Close()
		}
	}
}
