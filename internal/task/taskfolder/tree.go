package taskfolder

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
)

// tree is the file system of a task, by path. It holds no contents, and a look-up does not depend on its size.
type tree map[string]*node

// node is an entry of a [tree]. It is its own [fs.FileInfo].
type node struct {
	file
	// children are in the order of their names.
	children []fs.DirEntry
}

// newTree adds the folders that only the paths of the files name. Of two files with one path, the last counts.
func newTree(files []file) tree {
	t := make(tree, len(files))
	for _, f := range files {
		t[f.path] = &node{file: f}
	}
	t["."] = impliedFolder(".")
	for _, f := range files {
		for dir := path.Dir(f.path); t[dir] == nil; dir = path.Dir(dir) {
			t[dir] = impliedFolder(dir)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t)) {
		if name != "." {
			parent := t[path.Dir(name)]
			parent.children = append(parent.children, fs.FileInfoToDirEntry(t[name]))
		}
	}
	return t
}

func impliedFolder(name string) *node {
	return &node{path: name, mode: 0o555, folder: true}
}

var errLinkCycle = errors.New("leads in a circle")

// follow returns the entry at a path, after all links. An absolute link leads nowhere.
func (t tree) follow(name string) (*node, error) {
	const maxLinks = 40 // as in Linux
	for range maxLinks {
		link, rest := t.cutAtLink(name)
		switch {
		case link == nil && t[name] != nil:
			return t[name], nil
		case link == nil || path.IsAbs(link.link):
			return nil, fs.ErrNotExist
		}
		name = path.Join(path.Dir(link.path), link.link, rest)
	}
	return nil, errLinkCycle
}

// cutAtLink returns the first link on a path, and what follows it. link is nil if there is none.
func (t tree) cutAtLink(name string) (link *node, rest string) {
	for i, c := range name + "/" {
		if c != '/' {
			continue
		}
		if n := t[name[:i]]; n != nil && n.isLink() {
			return n, name[i:]
		}
	}
	return nil, ""
}

// Open implements [fs.FS].
func (t tree) Open(name string) (fs.File, error) {
	if !fs.ValidPath(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	n, err := t.follow(name)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	// Through a link, a file has the name of the link.
	opened := &openFile{node: *n}
	opened.path = name
	return opened, nil
}

// Lstat implements [fs.ReadLinkFS].
func (t tree) Lstat(name string) (fs.FileInfo, error) {
	if dir, err := t.follow(path.Dir(name)); err == nil && fs.ValidPath(name) {
		if n := t[path.Join(dir.path, path.Base(name))]; n != nil {
			return n, nil
		}
	}
	return nil, &fs.PathError{Op: "lstat", Path: name, Err: fs.ErrNotExist}
}

// ReadLink implements [fs.ReadLinkFS].
func (t tree) ReadLink(name string) (string, error) {
	info, err := t.Lstat(name)
	if err != nil {
		return "", err
	}
	if n := info.(*node); n.isLink() {
		return n.link, nil
	}
	return "", &fs.PathError{Op: "readlink", Path: name, Err: fs.ErrInvalid}
}

func (n *node) Name() string       { return n.path[strings.LastIndexByte(n.path, '/')+1:] }
func (n *node) IsDir() bool        { return n.folder }
func (n *node) Size() int64        { return n.size }
func (n *node) ModTime() time.Time { return time.Time{} }
func (n *node) Sys() any           { return nil }

func (n *node) Mode() fs.FileMode {
	switch {
	case n.folder:
		return n.mode | fs.ModeDir
	case n.isLink():
		return n.mode | fs.ModeSymlink
	}
	return n.mode
}

// openFile is an open file or folder of a [tree].
type openFile struct {
	node
	// content is nil until the first read.
	content io.ReadCloser
}

func (f *openFile) Stat() (fs.FileInfo, error) { return &f.node, nil }

func (f *openFile) Read(p []byte) (int, error) {
	if f.folder {
		return 0, fmt.Errorf("%s is a folder", f.path)
	}
	if f.content == nil {
		content, err := f.open()
		if err != nil {
			return 0, err
		}
		f.content = content
	}
	return f.content.Read(p)
}

func (f *openFile) ReadDir(count int) ([]fs.DirEntry, error) {
	n := len(f.children)
	switch {
	case !f.folder:
		return nil, fmt.Errorf("%s is no folder", f.path)
	case count > 0 && n == 0:
		return nil, io.EOF
	case count > 0:
		n = min(n, count)
	}
	entries := slices.Clone(f.children[:n])
	f.children = f.children[n:]
	return entries, nil
}

func (f *openFile) Close() error {
	if f.content == nil {
		return nil
	}
	return f.content.Close()
}
