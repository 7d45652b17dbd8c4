package snapshot

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"focus/internal/task/filediff"
)

// Diff returns what has changed since the last snapshot, with diffs. It writes nothing. It lists at most
// [filediff.MaxFiles] paths, and then one change without a path if there are more.
func (f *Folder) Diff(diffs Diffs) ([]Change, error) {
	now := map[string]*entry{}
	err := walk(f.Root, f.Limit, func(p *dirEntry) error {
		// Without extents, the entry differs from each old one that has content. Its diff tells more.
		now[p.path] = &entry{Path: p.path, Mode: p.Mode, Size: p.Size}
		if old := f.last[p.path]; old != nil && old.isUnchanged(p) {
			now[p.path] = old
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	changes := slices.DeleteFunc(changesOf(f.last, now), func(c Change) bool { return diffs.skips(c.Path) })
	f.addDiffs(changes, f.last, diffs)
	all := len(changes)
	changes = slices.DeleteFunc(changes, func(c Change) bool { return c.Patch == "" && c.Missing == "" })
	if len(changes) < all {
		changes = append(changes, Change{Missing: filediff.ManyFiles})
	}
	return changes, nil
}

// isUnchanged reports whether a path is as it was at its snapshot. Without a stamp, the mtime must do.
func (e *entry) isUnchanged(p *dirEntry) bool {
	if e.stamp != (stamp{}) {
		return e.stamp == stamp{p.Ino, p.Ctim.Nano()}
	}
	return e.Mode == p.Mode && e.Size == p.Size && e.Mtime == p.Mtim
}

func (d Diffs) skips(path string) bool {
	return slices.ContainsFunc(d.Skip, func(folder string) bool { return strings.HasPrefix(path+"/", folder+"/") })
}

// addDiffs compares changed files with the entries of an earlier snapshot. It never fails, because a diff
// is only for reading, and must not cost a rollout.
func (f *Folder) addDiffs(changes []Change, before map[string]*entry, diffs Diffs) {
	var chosen []*Change
	for i := range changes {
		if !diffs.skips(changes[i].Path) {
			chosen = append(chosen, &changes[i])
		}
	}
	// Paths near the root go first, so that the files of a build do not hide the one that was edited.
	slices.SortStableFunc(chosen, func(a, b *Change) int { return strings.Count(a.Path, "/") - strings.Count(b.Path, "/") })
	packs := packReader{f.PackDir, map[string]*os.File{}}
	defer packs.close()
	compared := 0
	for _, c := range chosen[:min(len(chosen), filediff.MaxFiles)] {
		var after filediff.Version
		if !c.Deleted {
			after = readVersion(f.Root, c.Path)
		}
		old := f.earlier(c.Path, before, &packs)
		if size := min(len(old.Content), len(after.Content)); size > filediff.MaxPatch {
			if compared+size > filediff.MaxCompared {
				c.Missing = filediff.CommandLimit
				continue
			}
			compared += size
		}
		c.Patch, c.Missing = filediff.Patch(c.Path, old, after)
		if len(c.Patch) > diffs.Bytes {
			c.Patch, c.Missing = "", filediff.RolloutLimit
		}
		diffs.Bytes -= len(c.Patch)
	}
}

// earlier returns a file as the sandbox has shown it at a snapshot.
func (f *Folder) earlier(path string, entries map[string]*entry, packs *packReader) filediff.Version {
	e := entries[path]
	switch {
	case e == nil && hidesLower(entries, path):
		return filediff.Version{}
	case e == nil:
		if lower := f.Lower(path); lower != "" {
			return readVersion(strings.TrimSuffix(lower, path), path)
		}
		return filediff.Version{}
	case e.isWhiteout():
		return filediff.Version{}
	case e.kind() != unix.S_IFREG:
		return filediff.Version{Missing: filediff.NotAFile}
	case e.Size > filediff.MaxFile:
		return filediff.Version{Missing: filediff.LargeFile}
	}
	content := make([]byte, e.Size)
	for _, x := range e.Extents {
		// A hard link has the extents of the file's first name, and a process may have shortened the file in between.
		if x.Offset+x.Size > e.Size {
			return filediff.Version{Missing: filediff.Unreadable}
		}
		if _, err := packs.read(x, content[x.Offset:]); err != nil {
			return filediff.Version{Missing: filediff.Unreadable}
		}
	}
	return filediff.Version{Exists: true, Content: content}
}

// hidesLower reports whether a folder above a path was deleted or replaced, so that the image's file is gone.
func hidesLower(entries map[string]*entry, path string) bool {
	for dir := filepath.Dir(path); dir != "/"; dir = filepath.Dir(dir) {
		e := entries[dir]
		if e != nil && (e.kind() != unix.S_IFDIR || string(e.Xattrs["user.overlay.opaque"]) == "y") {
			return true
		}
	}
	return false
}

// readVersion reads a plain file below root. It follows no link there, which could lead to a file of the host.
func readVersion(root, path string) filediff.Version {
	unreadable := filediff.Version{Missing: filediff.Unreadable}
	dir, err := unix.Open(root, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return unreadable
	}
	defer func() { _ = unix.Close(dir) }() // it is only a path
	// O_PATH does not open the file, so a process that waits at a named pipe notices nothing.
	fd, err := unix.Openat2(dir, "."+path, &unix.OpenHow{
		Flags:   unix.O_PATH | unix.O_NOFOLLOW | unix.O_CLOEXEC,
		Resolve: unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_BENEATH,
	})
	if err != nil {
		return unreadable
	}
	defer func() { _ = unix.Close(fd) }()
	var st unix.Stat_t
	switch err := unix.Fstat(fd, &st); {
	case err != nil:
		return unreadable
	case st.Mode&unix.S_IFMT != unix.S_IFREG:
		return filediff.Version{Missing: filediff.NotAFile}
	case st.Size > filediff.MaxFile:
		return filediff.Version{Missing: filediff.LargeFile}
	}
	file, err := os.OpenFile(fmt.Sprint("/proc/self/fd/", fd), os.O_RDONLY|unix.O_NOATIME|unix.O_NONBLOCK, 0)
	if err != nil {
		return unreadable
	}
	defer func() { _ = file.Close() }() // it was only read
	content := make([]byte, st.Size)
	if _, err := io.ReadFull(file, content); err != nil {
		return unreadable
	}
	return filediff.Version{Exists: true, Content: content}
}
