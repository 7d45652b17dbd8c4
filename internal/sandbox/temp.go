package sandbox

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

const tempPrefix = "focus-shown-"

// TempDir makes a folder for [Spec].Show. [Host.Close] removes it, or after a kill the next start.
//
// The host's own folder has only a link to it. That folder often lies below /root, which an image closes to
// the user of its task.
func (h *Host) TempDir() (string, error) {
	dir, err := os.MkdirTemp("", tempPrefix)
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	if err == nil {
		err = os.Symlink(dir, filepath.Join(h.own, filepath.Base(dir)))
	}
	return dir, err
}

// removeTemp removes the folders of [Host.TempDir] that the folder of a host links to.
func removeTemp(own string) (err error) {
	entries, _ := os.ReadDir(own) // it may be gone
	for _, e := range entries {
		if dir, _ := os.Readlink(filepath.Join(own, e.Name())); strings.HasPrefix(filepath.Base(dir), tempPrefix) {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	return err
}
