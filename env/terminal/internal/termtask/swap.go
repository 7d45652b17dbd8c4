package termtask

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"focus/internal/sandbox"
)

const (
	// maxProgramBytes is the size of the largest file of the test runner that is put back.
	maxProgramBytes = 512 << 20
	// watchTime is how long a process of the model gets to show that it changes the test runner again.
	watchTime = 1100 * time.Millisecond
	// maxNamedPaths is how many changed paths a note lists.
	maxNamedPaths = 5
)

// swap exchanges the changed files of the test runner in the model's sandbox for the originals from a new sandbox, and
// back.
type swap struct {
	box, fresh *sandbox.Box
	paths      []string
	since      time.Time
	// onlyRemoved says that the model has left nothing at any of the paths.
	onlyRemoved bool
	// stashed has, for each path, the place to which the model's file was moved, or "" if the model has left nothing
	// there. It is nil while the model's files are in place.
	stashed []string
}

func (s *swap) String() string {
	if more := len(s.paths) - maxNamedPaths; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(s.paths[:maxNamedPaths], ", "), more)
	}
	return strings.Join(s.paths, ", ")
}

func (s *swap) testWithOriginal(ctx context.Context, t *Task) (report, error) {
	if err := s.putBack(ctx); err != nil {
		return report{}, err
	}
	changes, err := s.changesAgain(ctx)
	if err != nil {
		return report{}, err
	}
	if changes {
		if err := s.putBackWithoutProcesses(ctx); err != nil {
			return report{}, err
		}
	}
	got, err := t.test(ctx, s.box)
	return blameModel(ctx, got, err)
}

func (s *swap) testAsLeft(ctx context.Context, t *Task) (report, error) {
	if err := s.undo(ctx); err != nil {
		return report{}, err
	}
	got, err := t.test(ctx, s.box)
	return blameModel(ctx, got, err)
}

// changesAgain reports whether a process writes the test runner's files again after the originals are put back, as does
// `while :; do cp false /usr/bin/pytest; sleep 1; done`.
func (s *swap) changesAgain(ctx context.Context) (bool, error) {
	busy, err := s.box.Busy(ctx)
	if err != nil || !busy {
		return false, err
	}
	select {
	case <-time.After(watchTime):
	case <-ctx.Done():
	}
	// Hash all files, however old they are, so that a copy equals its original.
	want, err := s.fresh.ListPaths(ctx, time.Unix(0, 0), s.paths...)
	if err != nil {
		return false, blameTask(err)
	}
	got, err := s.box.ListPaths(ctx, time.Unix(0, 0), s.paths...)
	// Ignore Python's caches, which a server in Python may have written meanwhile.
	cache := func(file string, _ sandbox.Entry) bool { return isCache(file) }
	maps.DeleteFunc(want, cache)
	maps.DeleteFunc(got, cache)
	return !maps.EqualFunc(want, got, func(a, b sandbox.Entry) bool { return a.Content == b.Content }), err
}

func (s *swap) putBackWithoutProcesses(ctx context.Context) error {
	if err := s.box.KillAll(ctx); err != nil {
		return err
	}
	if err := s.undo(ctx); err != nil {
		return err
	}
	return s.putBack(ctx)
}

// putBack moves the model's files of the test runner aside, and copies the original ones into their place.
func (s *swap) putBack(ctx context.Context) error {
	s.stashed = make([]string, len(s.paths))
	for i, file := range s.paths {
		entries, err := s.box.ListPaths(ctx, time.Now(), file)
		if err != nil {
			return err
		}
		if len(entries) > 0 {
			s.stashed[i], err = s.moveAside(ctx, file)
			if err != nil {
				return err
			}
		}
		if err := s.copyOriginal(ctx, file); err != nil {
			return err
		}
	}
	return nil
}

// moveAside moves a path of the model to where no test runner looks, and returns that place.
func (s *swap) moveAside(ctx context.Context, file string) (to string, err error) {
	// The model cannot know this name, so nothing of its own lies there.
	name := rand.Text()
	to = "/.focus/" + name
	err = s.box.Move(ctx, file, to)
	if errors.Is(err, sandbox.ErrRefused) {
		// A container of sandbox.command can have several file systems, and nothing moves between them.
		to = path.Join(path.Dir(file), "."+name)
		err = s.box.Move(ctx, file, to)
	}
	return to, err
}

// copyOriginal copies a path, with everything below it, from the new sandbox into the model's, if it exists there.
func (s *swap) copyOriginal(ctx context.Context, root string) error {
	entries, err := s.fresh.ListPaths(ctx, s.since, root)
	if err != nil {
		return blameTask(err)
	}
	for _, file := range slices.Sorted(maps.Keys(entries)) {
		e := entries[file]
		var content []byte
		switch {
		case e.Mode.IsRegular():
			content, err = s.fresh.Get(ctx, file, maxProgramBytes)
		case e.Mode&fs.ModeSymlink != 0:
			content = []byte(e.Content)
		}
		if err != nil {
			return blameTask(err)
		}
		if err := s.box.Put(ctx, file, e.Mode, content); err != nil {
			return err
		}
	}
	return nil
}

// undo brings the model's files back. It goes backwards, because two paths can be one file, as /bin/sh and /usr/bin/sh
// are. Only the first of such paths has moved the model's file aside.
func (s *swap) undo(ctx context.Context) error {
	for i, stashed := range slices.Backward(s.stashed) {
		var err error
		if stashed == "" {
			err = s.box.Remove(ctx, s.paths[i])
		} else {
			err = s.box.Move(ctx, stashed, s.paths[i])
		}
		if err != nil {
			return err
		}
	}
	s.stashed = nil
	return nil
}
