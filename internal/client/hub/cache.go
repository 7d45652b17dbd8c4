package hub

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2"

	"focus/internal/text/lazyregexp"
)

// repo is the folder of one model in the cache:
//
//	blobs/HASH               a file
//	snapshots/COMMIT/NAME    a link to the file that has this name in this commit
//	refs/REVISION            the commit of a branch or tag
//	.focus/COMMIT            the names of all files of a commit, also of those that are not here
//	.focus/COMMIT.whole      says that this list is not cut, as those of earlier releases can be
//
// Python's libraries use the first three. Without the list, a file that was not
// downloaded yet looks the same as a file that the model does not have.
type repo string

func (c *client) repo(n name) repo {
	return repo(filepath.Join(c.cache, n.kind()+"--"+strings.ReplaceAll(n.repo, "/", "--")))
}

var commitPattern = lazyregexp.New(`^[0-9a-f]{40}$`)

// commit returns the commit of a revision in the cache, or an empty text.
func (r repo) commit(revision string) string {
	if commitPattern.MatchString(revision) {
		return revision
	}
	b, _ := os.ReadFile(filepath.Join(string(r), "refs", revision))
	if commit := strings.TrimSpace(string(b)); commitPattern.MatchString(commit) {
		return commit
	}
	return ""
}

// names returns the names of all files of a commit, or nil if they are not known.
func (r repo) names(commit string) []string {
	b, err := os.ReadFile(filepath.Join(string(r), ".focus", commit))
	if err != nil {
		return nil
	}
	return strings.Split(string(b), "\n")
}

// whole reports whether the result of names is known to have all files.
func (r repo) whole(commit string) bool {
	return exists(filepath.Join(string(r), ".focus", commit+".whole"))
}

// remember writes what names and commit return.
func (r repo) remember(revision, commit string, names []string) error {
	err := r.replace(filepath.Join(".focus", commit), strings.Join(names, "\n"))
	if err == nil {
		err = r.replace(filepath.Join(".focus", commit+".whole"), "")
	}
	if revision == commit {
		return err
	}
	return errors.Join(err, r.replace(filepath.Join("refs", revision), commit))
}

func (r repo) snapshot(commit string) string { return filepath.Join(string(r), "snapshots", commit) }

// has reports whether a commit's files are in the cache.
func (r repo) has(commit string, files ...string) bool {
	for _, f := range files {
		if !exists(filepath.Join(r.snapshot(commit), f)) {
			return false
		}
	}
	return true
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// replace writes a small file. A reader finds the old text or the new one.
func (r repo) replace(file, text string) error {
	return r.put(file, func(path string) error {
		return renameio.WriteFile(path, []byte(text), 0o666, renameio.WithTempDir(filepath.Dir(path)))
	})
}

// link gives a blob its name in a commit.
func (r repo) link(commit, file, blob string) error {
	pointer := filepath.Join("snapshots", commit, filepath.FromSlash(file))
	up := strings.Repeat("../", strings.Count(filepath.ToSlash(pointer), "/"))
	return r.put(pointer, func(path string) error { return renameio.Symlink(up+"blobs/"+blob, path) })
}

// put makes the folder of a file, and calls write with the file's path.
func (r repo) put(file string, write func(path string) error) error {
	path := filepath.Join(string(r), file)
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	if err := write(path); err != nil {
		return fmt.Errorf("fill the cache: %w", err)
	}
	return nil
}
