package initproc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
)

// maxEntries bounds the result of OpList, so that the init process stays small.
const maxEntries = 50_000

// lister collects the result of OpList.
type lister struct {
	since   int64
	seen    map[string]bool
	entries []Entry
}

// list returns what matches the patterns, with all below it.
func list(request Listing, _ []byte) ([]Entry, []byte, error) {
	l := &lister{since: request.Since, seen: map[string]bool{}}
	root := newCachedFolders(os.DirFS("/").(fs.StatFS), maxEntries)
	for i, pattern := range request.Patterns {
		matches, err := fs.Glob(root, strings.TrimPrefix(pattern.Glob, "/"))
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", pattern.Glob, err)
		}
		for _, match := range matches {
			if pattern.Program && !isProgram("/"+match) {
				continue
			}
			if err := l.walk("/"+match, i); err != nil {
				return nil, nil, err
			}
		}
	}
	for _, name := range request.Paths {
		if err := l.walk(name, 0); err != nil {
			return nil, nil, err
		}
	}
	return l.entries, nil, nil
}

func isProgram(name string) bool {
	info, err := os.Lstat(name)
	return err == nil && !info.IsDir() && info.Mode()&0o111 != 0 // a link has all rights
}

func (l *lister) walk(name string, pattern int) error {
	if l.seen[name] {
		return nil
	}
	l.seen[name] = true
	if strings.ToValidUTF8(name, "") != name {
		// JSON would change the name, and the caller would take the file for missing.
		return fmt.Errorf("the name %q is not UTF-8", name)
	}
	e, err := l.describe(name)
	if err != nil {
		return ignoreMissing(err)
	}
	if len(l.entries) == maxEntries {
		return fmt.Errorf("more than %d files at %s: %w", maxEntries, path.Dir(name), ErrTooLarge)
	}
	e.Pattern = pattern
	l.entries = append(l.entries, e)
	if !e.Mode.IsDir() {
		return nil
	}
	children, err := os.ReadDir(name)
	for _, child := range children {
		if err := l.walk(path.Join(name, child.Name()), pattern); err != nil {
			return err
		}
	}
	return ignoreMissing(err)
}

// ignoreMissing drops the error for a path that does not exist, or that a process has removed during the walk.
func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	return err
}

func (l *lister) describe(name string) (e Entry, err error) {
	info, err := os.Lstat(name)
	if err != nil {
		return e, err
	}
	e = Entry{Path: name, Mode: info.Mode()}
	switch {
	case e.Mode&fs.ModeSymlink != 0:
		e.Content, err = os.Readlink(name)
		e.Target = linkTarget(name, e.Content)
	case e.Mode.IsRegular():
		// No program can set the ctime of a file, and each write moves it to the present.
		changed := info.Sys().(*syscall.Stat_t).Ctim.Nano()
		e.Content = fmt.Sprintf("%d bytes of %d", info.Size(), changed)
		e.Recent = changed >= l.since && info.Size() <= MaxRecent
	}
	return e, err
}

// linkTarget returns the absolute path that a link names.
func linkTarget(link, text string) string {
	if path.IsAbs(text) {
		return path.Clean(text)
	}
	return path.Join(realFolder(path.Dir(link)), text)
}

// realFolder resolves the links in the path of a folder, as /bin is one. This package must not import path/filepath.
func realFolder(dir string) string {
	file, err := os.Open(dir)
	if err != nil {
		return dir
	}
	defer closeAll(file)
	resolved, err := os.Readlink(fmt.Sprint("/proc/self/fd/", file.Fd()))
	if err != nil {
		return dir
	}
	return resolved
}

// move renames a path. It replaces what is at the target, and makes the folders above that.
func move(m Move, _ []byte) (none, []byte, error) {
	if err := errors.Join(os.MkdirAll(path.Dir(m.To), 0o755), os.RemoveAll(m.To)); err != nil {
		return none{}, nil, err
	}
	return none{}, nil, os.Rename(m.From, m.To)
}
