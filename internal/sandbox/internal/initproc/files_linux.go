package initproc

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
)

// put replaces whatever is at a path, but keeps a folder if it is to be one. It makes the folders above.
func put(f File, content []byte) (none, []byte, error) {
	mode := fs.FileMode(f.Mode)
	if f.Append {
		return none{}, nil, writeFile(f.Path, os.O_APPEND|syscall.O_NONBLOCK, mode, content)
	}
	if info, err := os.Stat(f.Path); err == nil && info.IsDir() && mode.IsDir() {
		return none{}, nil, nil
	}
	// What is there is removed and not written to. The model may have left a link or a pipe where the tests go.
	parent := f.Path[:strings.LastIndexByte(f.Path, '/')+1]
	if err := errors.Join(os.MkdirAll(parent, 0o755), os.RemoveAll(f.Path)); err != nil {
		return none{}, nil, err
	}
	switch {
	case mode.IsDir():
		return none{}, nil, errors.Join(os.Mkdir(f.Path, mode), os.Chmod(f.Path, mode))
	case mode&fs.ModeSymlink != 0:
		return none{}, nil, os.Symlink(string(content), f.Path)
	}
	return none{}, nil, writeFile(f.Path, os.O_CREATE|os.O_EXCL, mode, content)
}

func writeFile(path string, flags int, mode fs.FileMode, content []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NOFOLLOW|flags, mode)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err == nil && flags&os.O_CREATE != 0 {
		err = file.Chmod(mode)
	}
	return errors.Join(err, file.Close())
}

// get reads a plain file. A pipe or a device counts as missing, because reading it may never end.
func get(f File, _ []byte) (none, []byte, error) { return getWith(os.OpenFile, f) }

func getWith(open func(string, int, fs.FileMode) (*os.File, error), f File) (none, []byte, error) {
	file, err := open(f.Path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	// A file in place of a folder, a loop of links and a socket also count as missing.
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ELOOP) || errors.Is(err, syscall.ENXIO) {
		return none{}, nil, fmt.Errorf("%s: %w", f.Path, ErrNotExist)
	}
	if err != nil {
		return none{}, nil, err
	}
	defer closeAll(file)
	info, err := file.Stat()
	switch {
	case err != nil:
		return none{}, nil, err
	case !info.Mode().IsRegular():
		return none{}, nil, fmt.Errorf("%s is no plain file: %w", f.Path, ErrNotExist)
	case f.Whole && info.Size() > f.Offset+f.Max:
		return none{}, nil, fmt.Errorf("%s has more than %d bytes: %w", f.Path, f.Offset+f.Max, ErrTooLarge)
	}
	content, err := io.ReadAll(io.NewSectionReader(file, f.Offset, f.Max))
	return none{}, content, err
}

func remove(path string, _ []byte) (none, []byte, error) { return none{}, nil, os.RemoveAll(path) }
