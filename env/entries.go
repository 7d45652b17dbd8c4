package env

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// entryKind says what kind of file an entry is.
type entryKind string

const (
	fileEntry entryKind = "file"
	dirEntry  entryKind = "dir"
	linkEntry entryKind = "link"
)

// entry is one file, directory or link in a [Directory]. A fork copies a list of all
// entries, parents first.
type entry struct {
	Path    string
	Kind    entryKind
	Mode    fs.FileMode
	Content []byte
	Target  string
}

// entries reads the whole directory, parents first.
func (d *Directory) entries() ([]entry, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.root == nil {
		return nil, errClosed
	}
	var out []entry
	err := fs.WalkDir(d.root.FS(), ".", func(at string, e fs.DirEntry, err error) error {
		if err != nil || at == "." {
			return err
		}
		read, err := readEntry(d.root, at, e)
		out = append(out, read)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read workspace directory: %w", err)
	}
	return out, nil
}

func readEntry(root *os.Root, at string, e fs.DirEntry) (entry, error) {
	local := filepath.FromSlash(at)
	switch {
	case e.IsDir():
		return entry{Path: at, Kind: dirEntry}, nil
	case e.Type()&fs.ModeSymlink != 0:
		target, err := root.Readlink(local)
		return entry{Path: at, Kind: linkEntry, Target: target}, err
	case e.Type().IsRegular():
		st, err := e.Info()
		if err != nil {
			return entry{}, err
		}
		b, err := root.ReadFile(local)
		return entry{Path: at, Kind: fileEntry, Mode: st.Mode().Perm(), Content: b}, err
	}
	return entry{}, fmt.Errorf("%s is a %s, which cannot be copied", at, e.Type())
}

func (e entry) write(root *os.Root) error {
	local := filepath.FromSlash(e.Path)
	switch e.Kind {
	case dirEntry:
		return root.Mkdir(local, 0o755)
	case linkEntry:
		return root.Symlink(e.Target, local)
	case fileEntry:
		if err := writeFile(root, local, e.Content, 0o600); err != nil {
			return err
		}
		return root.Chmod(local, e.Mode)
	}
	return fmt.Errorf("entry %s: unknown kind %q", e.Path, e.Kind)
}

// writeFile writes a file that a tool may run next. No process starts meanwhile: that of another rollout would inherit
// the open file until its exec, and Linux would refuse to run the file with "text file busy".
func writeFile(root *os.Root, name string, content []byte, mode fs.FileMode) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return root.WriteFile(name, content, mode)
}
