package taskfolder

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"testing/fstest"
	"unicode/utf8"
)

// Column is the column of a row with the files of its folder.
const Column = "task_folder"

// maxBytes bounds a folder, because each task in flight has its own in memory.
const maxBytes = 128 << 20

// file is an entry of [Column].
type file struct {
	Path   string      `json:"path"`
	Mode   fs.FileMode `json:"mode"`
	Folder bool        `json:"folder,omitempty"`
	Link   string      `json:"link,omitempty"`
	Text   string      `json:"text,omitempty"`
	Binary []byte      `json:"base64,omitempty"`
}

func errNoPlainFile(name string) error {
	return fmt.Errorf("%s is no plain file, folder or link", name)
}

func errTooLarge(name string) error {
	return fmt.Errorf("with %s the files have more than %d MiB, and such data belongs in an image", name, maxBytes>>20)
}

// pack reads all entries of a folder, in the order of their names.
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
		f := file{Path: name, Mode: info.Mode().Perm(), Folder: e.IsDir()}
		switch {
		case e.IsDir():
		case info.Mode().Type() == fs.ModeSymlink:
			// Following a link would put a file of the host, such as ~/.ssh/id_rsa, into the row and the sandbox.
			f.Link, err = fs.ReadLink(dir.FS, name)
		case !info.Mode().IsRegular():
			return errNoPlainFile(name)
		case total+info.Size() > maxBytes:
			return errTooLarge(name)
		default:
			total += info.Size()
			var content []byte
			content, err = fs.ReadFile(dir.FS, name)
			f.setContent(content)
		}
		files = append(files, f)
		return err
	})
	return files, err
}

// setContent sets Text if the file is UTF-8, so that a person can read the row. Otherwise it sets Binary.
func (f *file) setContent(content []byte) {
	if utf8.Valid(content) {
		f.Text = string(content)
	} else {
		f.Binary = content
	}
}

// Open returns the files in a value of [Column], without those that a .harborignore leaves out.
func Open(column string) (fs.FS, error) {
	var files []file
	if err := json.Unmarshal([]byte(column), &files); err != nil {
		return nil, fmt.Errorf("%s is no list of files: %w", Column, err)
	}
	return inMemory(files)
}

func inMemory(files []file) (fstest.MapFS, error) {
	all := fstest.MapFS{}
	for _, f := range files {
		// A row can be written by hand, and a path such as ../bin/sh would leave the folder in the sandbox.
		if !fs.ValidPath(f.Path) || f.Path == "." {
			return nil, fmt.Errorf("%s: %q is no path below the folder", Column, f.Path)
		}
		entry := &fstest.MapFile{Mode: f.Mode.Perm(), Data: append(f.Binary, f.Text...)}
		if f.Folder {
			entry.Mode |= fs.ModeDir
		} else if f.Link != "" {
			entry.Mode |= fs.ModeSymlink
			entry.Data = []byte(f.Link)
		}
		all[f.Path] = entry
	}
	for _, f := range files {
		if f.Link != "" && isLinkCycle(all, f.Path) {
			return nil, fmt.Errorf("the link %s leads in a circle", f.Path)
		}
	}
	if Has(all, HarborFile) {
		if err := removeIgnored(all); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// isLinkCycle reports whether following a link has no end, which a MapFS does not notice.
func isLinkCycle(all fstest.MapFS, name string) bool {
	const maxLinks = 40 // as in Linux
	for range maxLinks {
		link, rest := cutAtLink(all, name)
		if link == "" {
			return false
		}
		target := string(all[link].Data)
		if path.IsAbs(target) {
			return false // a MapFS does not follow it
		}
		name = path.Join(path.Dir(link), target, rest)
	}
	return true
}

// cutAtLink returns the shortest part of a path that is a link, and what follows it. link is "" if there is none.
func cutAtLink(all fstest.MapFS, name string) (link, rest string) {
	for i, c := range name + "/" {
		if c != '/' {
			continue
		}
		if f := all[name[:i]]; f != nil && f.Mode&fs.ModeSymlink != 0 {
			return name[:i], name[i:]
		}
	}
	return "", ""
}
