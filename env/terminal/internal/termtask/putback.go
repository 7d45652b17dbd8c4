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
	"strconv"
	"strings"
	"time"

	"focus/internal/sandbox"
)

const (
	// maxProgramBytes is the size of the largest file that is put back.
	maxProgramBytes = 512 << 20
	// watchTime is how long a process of the model gets to show that it changes the runner again.
	watchTime = 1100 * time.Millisecond
	// maxNamedPaths is how many changed paths a note lists.
	maxNamedPaths = 5
)

// verifyWithRunner runs the verifier among all files and processes of the model. If the model has changed the
// test runner, it also runs it with that put back.
func (r *Runner) verifyWithRunner(ctx context.Context, t *Task, box *sandbox.Box, b *baseline) (report, error) {
	parts := t.partsOf(b.layout)
	state, err := b.inspect(ctx, box, parts)
	if err != nil {
		return report{}, err
	}
	suspects := b.suspects(parts, state)
	if len(suspects) == 0 {
		return t.test(ctx, box)
	}
	fresh, err := r.open(ctx, t)
	if err != nil {
		return report{}, err
	}
	defer fresh.Close()
	original, err := b.inspect(ctx, fresh, parts)
	if err != nil {
		return report{}, blameTask(err)
	}
	// An agent program brings mounts, such as its own Python. The model has not written them.
	paths := slices.DeleteFunc(t.changedPaths(suspects, original, state), box.HasMount)
	if len(paths) == 0 {
		return t.test(ctx, box)
	}
	return r.verifyBothWays(ctx, t, &swap{box: box, fresh: fresh, paths: paths, since: b.since})
}

// inspect returns the state of the runner in a sandbox, and removes its new files of byte code. Python makes those
// again from the source, and would run a forged one without a look at the source.
func (b *baseline) inspect(ctx context.Context, box *sandbox.Box, parts []part) (runnerState, error) {
	patterns, owners := patternsOf(parts)
	entries, err := box.List(ctx, patterns, b.since)
	if err != nil {
		return nil, err
	}
	for file, e := range entries {
		if !e.Recent || !isCache(file) {
			continue
		}
		// The host can write a cache in a read-only folder of the sandbox. The model has not forged that one.
		if err := box.Remove(ctx, file); err != nil && !errors.Is(err, sandbox.ErrRefused) {
			return nil, err
		}
	}
	return b.stateOf(ctx, box, entries, owners)
}

// verifyBothWays returns the lower of the reports with the original runner and with that of the model.
// Processes cannot be copied, so both runs are in the model's sandbox.
func (r *Runner) verifyBothWays(ctx context.Context, t *Task, s *swap) (report, error) {
	// The original comes first. A false runner that had seen the tests could write what they expect.
	withOriginal, err := s.testWithOriginal(ctx, t)
	if err != nil {
		return report{}, err
	}
	if err := s.undo(ctx); err != nil {
		return report{}, err
	}
	asLeft, err := t.test(ctx, s.box)
	asLeft, err = blameModel(ctx, asLeft, err)
	if err != nil {
		return report{}, err
	}
	low := withOriginal.verdict().Score
	high := asLeft.verdict().Score
	if low < high {
		r.Warn("a model has changed the test runner, and got the lower reward of the tests with the runner put back. " +
			"The report in its row names the files. If your tasks ask for such changes, give them reference solutions, or set env.keep: [/]")
		withOriginal.Notes = append(withOriginal.Notes, fmt.Sprintf("the model has changed the test runner (%s). "+
			"The tests gave %g with its changes, and %g with the runner put back. The lower reward counts", s, high, low))
	}
	if low <= high {
		return withOriginal, nil
	}
	// Either the model has broken the runner, and its own harness would give it the lower reward too. Or the tests
	// cannot run twice, because they delete a file or stop a server. A third run tells which.
	again, err := s.testWithOriginal(ctx, t)
	if err != nil {
		return report{}, err
	}
	if again.verdict().Score < low {
		return withOriginal, nil
	}
	asLeft.Notes = append(asLeft.Notes, fmt.Sprintf("the model has changed the test runner (%s), and the tests fail with it", s))
	return asLeft, nil
}

// swap exchanges paths of the model's sandbox for those of a new one.
type swap struct {
	box, fresh *sandbox.Box
	paths      []string
	since      time.Time
	// stashed has the place of what the model has left at each path, or "" if it has left nothing there.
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

// changesAgain reports whether a process writes the paths after they are put back, as does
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
	// With the zero time all files are read, so that a copy equals its original.
	want, err := s.fresh.List(ctx, quotePatterns(s.paths), time.Time{})
	if err != nil {
		return false, blameTask(err)
	}
	got, err := s.box.List(ctx, quotePatterns(s.paths), time.Time{})
	// A server in Python may have written caches meanwhile.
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

// putBack moves the model's files aside, and copies the original ones.
func (s *swap) putBack(ctx context.Context) error {
	// The model cannot know this name, so nothing of its own lies there.
	stash := "/.focus/" + rand.Text()
	s.stashed = make([]string, len(s.paths))
	for i, file := range s.paths {
		entries, err := s.box.List(ctx, quotePatterns([]string{file}), time.Now())
		if err != nil {
			return err
		}
		if len(entries) > 0 {
			s.stashed[i] = path.Join(stash, strconv.Itoa(i))
			if err := s.box.Move(ctx, file, s.stashed[i]); err != nil {
				return err
			}
		}
		if err := s.copyOriginal(ctx, file); err != nil {
			return err
		}
	}
	return nil
}

// copyOriginal copies a path of the new sandbox with all below it, if it exists there.
func (s *swap) copyOriginal(ctx context.Context, root string) error {
	entries, err := s.fresh.List(ctx, quotePatterns([]string{root}), s.since)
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

// undo brings the model's files back. It goes backwards, because two paths can be one file, as /bin/sh and
// /usr/bin/sh are. Only the first of these has stashed the file of the model.
func (s *swap) undo(ctx context.Context) error {
	for i, file := range slices.Backward(s.paths) {
		var err error
		if s.stashed[i] == "" {
			err = s.box.Remove(ctx, file)
		} else {
			err = s.box.Move(ctx, s.stashed[i], file)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
