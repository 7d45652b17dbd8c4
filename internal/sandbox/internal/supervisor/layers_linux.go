package supervisor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// maxLinks is how many symbolic links Linux follows in a path.
const maxLinks = 40

// layers are the folders of an overlay, the lowest first. Its methods answer as the overlay would, without a mount.
type layers []string

// find returns the file that the overlay shows at an absolute path, or "" for none. It follows no link.
func (l layers) find(path string) (file string, st unix.Stat_t) {
	// visible has the layers whose folders are merged at the part of the path that was read, the highest first.
	visible := slices.Clone(l)
	slices.Reverse(visible)
	for name := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '/' }) {
		file = ""
		var merged []string
		for _, dir := range visible {
			var entry unix.Stat_t
			if unix.Lstat(dir+"/"+name, &entry) != nil {
				continue
			}
			kind := entry.Mode & unix.S_IFMT
			if file == "" && kind != unix.S_IFCHR { // that is a whiteout
				file = dir + "/" + name
				st = entry
			}
			if kind != unix.S_IFDIR {
				break
			}
			merged = append(merged, dir+"/"+name)
			if isOpaque(dir + "/" + name) {
				break
			}
		}
		visible = merged
	}
	return file, st
}

func isOpaque(dir string) bool {
	var value [1]byte
	_, err := unix.Lgetxattr(dir, opaque, value[:])
	return err == nil && value[0] == 'y'
}

// resolve returns a path of a folder without links. The folder need not exist. It returns false if a
// file is in the way, or if the links have no end.
func (l layers) resolve(path string) (resolved string, ok bool) {
	resolved = "/"
	links := 0
	for names := strings.Split(path, "/"); len(names) > 0; {
		next := filepath.Join(resolved, names[0])
		names = names[1:]
		file, st := l.find(next)
		if file == "" || st.Mode&unix.S_IFMT == unix.S_IFDIR {
			resolved = next
			continue
		}
		target, err := os.Readlink(file)
		links++
		if err != nil || links > maxLinks {
			return "", false
		}
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		names = append(strings.Split(target, "/"), names...)
	}
	return resolved, true
}
