package replies

import (
	"errors"
	"maps"
	"os"
	"slices"
)

// ForgetEarlierLives drops the entries that earlier lives have written and this one has not used, and deletes the files
// that are then of no use. It is for a log with RotateBytes whose unfinished tasks may have gone to another machine.
func (l *Log) ForgetEarlierLives() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	needed := map[string]bool{}
	for task, entries := range l.index {
		maps.DeleteFunc(entries, func(_ uint64, p place) bool {
			// An imported entry has this origin too, but lies in a file of this life.
			return p.origin == earlier && slices.Contains(l.earlierFiles, l.files[p.file].Name())
		})
		if len(entries) == 0 {
			delete(l.index, task)
		}
		for _, p := range entries {
			needed[l.files[p.file].Name()] = true
		}
	}
	var errs []error
	for _, path := range l.earlierFiles {
		if needed[path] {
			continue // rotate deletes it when its tasks are finished
		}
		if i := slices.IndexFunc(l.files, func(f *os.File) bool { return f != nil && f.Name() == path }); i >= 0 {
			errs = append(errs, l.files[i].Close())
			l.files[i] = nil
		}
		if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) { // rotate may have deleted it
			errs = append(errs, err)
		}
	}
	l.earlierFiles = nil
	return errors.Join(errs...)
}
