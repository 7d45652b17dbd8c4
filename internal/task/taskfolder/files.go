package taskfolder

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"unicode/utf8"
)

// maxBytes bounds a folder, because each task in flight has its own in memory.
const maxBytes = 128 << 20

// file is a plain file, a folder or a link of a task.
type file struct {
	path string
	// mode has only the permissions.
	mode   fs.FileMode
	folder bool
	link   string
	// size and open are set for a plain file.
	size int64
	open func() (io.ReadCloser, error)
}

func (f file) isLink() bool { return f.link != "" && !f.folder }

// read calls use with the content of a plain file.
func (f file) read(use func(io.Reader) error) error {
	content, err := f.open()
	if err != nil {
		return err
	}
	return errors.Join(use(content), content.Close())
}

func errNoPlainFile(name string) error {
	return fmt.Errorf("%s is no plain file, folder or link", name)
}

func errTooLarge(name string) error {
	return fmt.Errorf("with %s the files have more than %d MiB, and such data belongs in an image", name, maxBytes>>20)
}

// pack lists all entries of a folder, in the order of their names.
func pack(dir diskFolder) (files []file, err error) {
	var total int64
	err = fs.WalkDir(dir.FS, ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case name == ".git" && e.IsDir():
			// The history of the task is no part of it, and each commit would change the row.
			return fs.SkipDir
		case !utf8.ValidString(name):
			// JSON would replace the bytes, and the sandbox would get a file with another name.
			return fmt.Errorf("the name %q is not UTF-8", name)
		}
		info, err := dir.info(name, e)
		if err != nil {
			return err
		}
		f := file{path: name, mode: info.Mode().Perm(), folder: e.IsDir()}
		switch {
		case e.IsDir():
		case info.Mode().Type() == fs.ModeSymlink:
			// Following a link would put a file of the host, such as ~/.ssh/id_rsa, into the row and the sandbox.
			f.link, err = fs.ReadLink(dir.FS, name)
		case !info.Mode().IsRegular():
			return errNoPlainFile(name)
		case total+info.Size() > maxBytes:
			return errTooLarge(name)
		default:
			total += info.Size()
			f.size = info.Size()
			f.open = func() (io.ReadCloser, error) { return dir.Open(name) }
		}
		files = append(files, f)
		return err
	})
	return files, err
}

// checkedTree returns the files without those that a .harborignore leaves out.
func checkedTree(files []file) (tree, error) {
	for _, f := range files {
		// A row can be written by hand, and a path such as ../bin/sh would leave the folder in the sandbox.
		if !fs.ValidPath(f.path) || f.path == "." {
			return nil, fmt.Errorf("%s: %q is no path below the folder", Column, f.path)
		}
	}
	all := newTree(files)
	for _, f := range files {
		if _, err := all.follow(f.path); f.isLink() && errors.Is(err, errLinkCycle) {
			return nil, fmt.Errorf("the link %s %w", f.path, err)
		}
	}
	if !Has(all, HarborFile) {
		return all, nil
	}
	return withoutIgnored(all, files)
}
