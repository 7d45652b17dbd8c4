package picture

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"weak"
)

// BeforeTracking is the period of a file that was there when [Store.Track] was called, and has not been used since.
const BeforeTracking = -1

// usage says which files of a store may be deleted. Time is counted in periods, which the owner of the store numbers.
type usage struct {
	mu sync.Mutex
	// files is nil unless the store is tracked, so that a run without a limit keeps nothing for each picture.
	files  map[string]*use
	period int
}

// use is what a store knows about one file.
type use struct {
	bytes int64
	// period is the last one in which the file was used.
	period int
	// readers are the pictures in memory whose bytes are only in this file. Such a picture can be anywhere: in a task,
	// a rollout, an environment or a batch. Only the garbage collector can prove that the last one is gone.
	readers []weak.Pointer[file]
}

func (u *use) hasReaders() bool {
	u.readers = slices.DeleteFunc(u.readers, func(p weak.Pointer[file]) bool { return p.Value() == nil })
	return len(u.readers) > 0
}

// note says that a file is in use now. bytes is 0 if its size is not known, and reader may be nil.
func (u *usage) note(sha256 string, bytes int, reader *file) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.files == nil || !ValidHash(sha256) {
		return
	}
	of := u.files[sha256]
	if of == nil {
		of = &use{}
		u.files[sha256] = of
	}
	of.period = u.period
	if bytes > 0 {
		of.bytes = int64(bytes)
	}
	if reader == nil {
		return
	}
	if len(of.readers) == cap(of.readers) {
		of.hasReaders() // a picture that every rollout sees must not make the list grow for ever
	}
	of.readers = append(of.readers, weak.Make(reader))
}

// Track makes the store remember when each file is used, from this period on. Call it before the store has any other
// use. All who write to the folder must share this store.
func (s *Store) Track(period int) error {
	entries, err := os.ReadDir(s.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("list %s: %w", s.dir, err)
	}
	files := map[string]*use{}
	for _, e := range entries {
		if !ValidHash(e.Name()) {
			continue // it is a file of the user
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // somebody has just deleted it
		}
		if err != nil {
			return fmt.Errorf("list %s: %w", s.dir, err)
		}
		files[e.Name()] = &use{bytes: info.Size(), period: BeforeTracking}
	}
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	s.usage.files = files
	s.usage.period = period
	return nil
}

// Begin starts a later period.
func (s *Store) Begin(period int) {
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	s.usage.period = period
}

// UsedIn says that files were used in a period before [Store.Track]. Call it for the newest period first. It returns
// the bytes of the files whose last use that was. It ignores hashes that the store lacks.
func (s *Store) UsedIn(period int, hashes []string) (bytes int64) {
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	for _, sha256 := range hashes {
		if of := s.usage.files[sha256]; of != nil && of.period == BeforeTracking {
			of.period = period
			bytes += of.bytes
		}
	}
	return bytes
}

// Size returns the bytes of a file in a tracked store, or 0.
func (s *Store) Size(sha256 string) int64 {
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	if of := s.usage.files[sha256]; of != nil {
		return of.bytes
	}
	return 0
}

// Sizes returns the bytes of a tracked store, by the period of their last use.
func (s *Store) Sizes() map[int]int64 {
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	sizes := map[int]int64{}
	for _, of := range s.usage.files {
		sizes[of.period] += of.bytes
	}
	return sizes
}

// NoteReaders moves each file that a picture in memory still reads to the present period.
func (s *Store) NoteReaders() {
	if !s.hasReaders() {
		return
	}
	runtime.GC() // without it, the pictures of finished rollouts could hold their files for minutes
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	for _, of := range s.usage.files {
		if of.hasReaders() {
			of.period = s.usage.period
		}
	}
}

func (s *Store) hasReaders() bool {
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	for _, of := range s.usage.files {
		if len(of.readers) > 0 {
			return true
		}
	}
	return false
}

// DeleteBefore deletes the files that were last used before a period, unless a picture in memory still reads them.
// remove is [os.Remove], or a function that first checks that this process may still write the run.
func (s *Store) DeleteBefore(period int, remove func(path string) error) error {
	// The lock is held while a file is deleted, so nobody can find the file and then lose it.
	s.usage.mu.Lock()
	defer s.usage.mu.Unlock()
	for sha256, of := range s.usage.files {
		if of.period >= period || of.hasReaders() {
			continue
		}
		if err := remove(filepath.Join(s.dir, sha256)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("delete an old %s: %w", s.noun, err)
		}
		delete(s.usage.files, sha256)
	}
	return nil
}

// Written returns the bytes that this store has written.
func (s *Store) Written() int64 { return s.written.Load() }
