package initproc

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

const (
	// maxEntries bounds the result of OpList, so that the init process stays small.
	maxEntries = 50_000
	// maxHashed is the size of the largest file that OpList reads. A sparse file can have any size.
	maxHashed = 256 << 20
)

// list returns what matches the patterns, with all below it.
func list(l Listing, _ []byte) (entries []Entry, _ []byte, err error) {
	seen := map[string]bool{}
	var index int
	visit := func(path string, d fs.DirEntry, err error) error {
		if err != nil || seen[path] {
			return ignoreMissing(err)
		}
		if len(entries) == maxEntries {
			return fmt.Errorf("more than %d files at %s: %w", maxEntries, filepath.Dir(path), ErrTooLarge)
		}
		seen[path] = true
		entry, err := describe(path, d, l.HashSince)
		if err == nil {
			entry.Pattern = index
			entries = append(entries, entry)
		}
		return ignoreMissing(err)
	}
	for i, pattern := range l.Patterns {
		index = i
		matches, err := filepath.Glob(pattern.Glob)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", pattern.Glob, err)
		}
		for _, match := range matches {
			if pattern.Program && !isProgram(match) {
				continue
			}
			if err := filepath.WalkDir(match, visit); err != nil {
				return nil, nil, err
			}
		}
	}
	return entries, nil, nil
}

func isProgram(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && !info.IsDir() && info.Mode()&0o111 != 0 // a link has all rights
}

// ignoreMissing drops the error for a file that a process has removed during the walk.
func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func describe(path string, d fs.DirEntry, hashSince int64) (e Entry, err error) {
	info, err := d.Info()
	if err != nil {
		return e, err
	}
	e = Entry{Path: path, Mode: info.Mode()}
	changed := info.Sys().(*syscall.Stat_t).Ctim.Nano()
	switch {
	case e.Mode&fs.ModeSymlink != 0:
		e.Content, err = os.Readlink(path)
		e.Target = linkTarget(path, e.Content)
	case !e.Mode.IsRegular():
	case changed < hashSince || info.Size() > maxHashed:
		// No program can set the ctime of a file, and each write moves it to the present.
		e.Content = fmt.Sprintf("%d bytes of %d", info.Size(), changed)
	default:
		e.Recent = true
		e.Content, err = hashFile(path)
	}
	return e, err
}

// linkTarget returns the absolute path that a link names. The folder of the link can be a link too, as /bin is.
func linkTarget(link, text string) string {
	if filepath.IsAbs(text) {
		return filepath.Clean(text)
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(link))
	if err != nil {
		dir = filepath.Dir(link)
	}
	return filepath.Join(dir, text)
}

func hashFile(path string) (string, error) {
	// A process can have put a pipe in the place of the file, and opening that would wait.
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer closeAll(file)
	hash := sha256.New()
	_, err = io.Copy(hash, io.NewSectionReader(file, 0, maxHashed))
	return fmt.Sprintf("%x", hash.Sum(nil)), err
}

// move renames a path. It replaces what is at the target, and makes the folders above that.
func move(m Move, _ []byte) (none, []byte, error) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(m.To), 0o755), os.RemoveAll(m.To)); err != nil {
		return none{}, nil, err
	}
	return none{}, nil, os.Rename(m.From, m.To)
}
