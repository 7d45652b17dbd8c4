package dataset

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"focus/internal/fault/stalefile"
)

// FS is the part of a file system that the writer needs. Tests use one that
// fails.
type FS interface {
	// MkdirAll creates a directory and its parents.
	MkdirAll(dir string) error
	// Create creates an empty file. It replaces an existing one.
	Create(path string) (File, error)
	// Rename renames a file. It replaces an existing one.
	Rename(from, to string) error
	// Remove deletes a file.
	Remove(path string) error
	// SyncDir makes the names in a directory durable.
	SyncDir(dir string) error
}

// File is written once, from start to end.
type File interface {
	io.WriteCloser
	// Sync makes the written data durable.
	Sync() error
}

// osFS is the file system of the operating system.
type osFS struct{}

func (osFS) MkdirAll(dir string) error        { return os.MkdirAll(dir, 0o755) }
func (osFS) Rename(from, to string) error     { return os.Rename(from, to) }
func (osFS) Remove(path string) error         { return os.Remove(path) }
func (osFS) Create(path string) (File, error) { return os.Create(path) }

func (osFS) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// tmpSuffix marks unfinished files. They are deleted when a run starts.
const tmpSuffix = ".tmp"

// replaceFile writes a small file. Also after a crash, a reader finds either
// the old file or the new one, never a part.
func replaceFile(fs FS, path string, data []byte) error {
	return stalefile.Retry(func() error { return replaceOnce(fs, path, data) })
}

func replaceOnce(fs FS, path string, data []byte) error {
	tmp := path + tmpSuffix
	f, err := fs.Create(tmp)
	if err != nil {
		return fmt.Errorf("create %s: %w", tmp, err)
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", tmp, err)
	}
	if err := fs.Rename(tmp, path); err != nil {
		return fmt.Errorf("rename %s: %w", tmp, err)
	}
	if err := fs.SyncDir(filepath.Dir(path)); err != nil {
		return fmt.Errorf("sync directory of %s: %w", path, err)
	}
	return nil
}
