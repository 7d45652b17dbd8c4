package snapshot

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Folder is a folder with what its last snapshot knows. It is for one goroutine at a time.
type Folder struct {
	// Root is the folder that is saved. PackDir is an empty one for the links to the packs of the last snapshot.
	// Both are on the file system of the snapshots.
	Root, PackDir string
	// Limit is the most bytes of Root.
	Limit int64
	// Base names the files that lie under Root. A snapshot fits no others.
	Base string
	// Lower returns the file that lies under a path of Root, or "" for none. Only diffs need it.
	Lower func(path string) string

	// last and inodes have the entries of the last snapshot, by path and by inode. packs has the names of its packs.
	last   map[string]*entry
	inodes map[uint64]*entry
	packs  map[string]bool
	// sums has the paths at the last call of Sums.
	sums map[string]fileSum
}

// saver makes one snapshot.
type saver struct {
	*Folder
	manifest
	older  packReader
	pack   *os.File
	size   int64
	buffer *bufferPair
	// now is the clock of the file system at the start, and 0 if no stamp proves anything.
	now int64
	// firstLink has the first path of each inode with several.
	firstLink map[uint64]*entry
}

// Save makes the snapshot dir of a folder that no process uses, and returns what has changed since the last one.
// diffs may be nil.
func (f *Folder) Save(dir string, diffs *Diffs) ([]Change, error) {
	return f.save(dir, diffs, func(pack *os.File) (int64, error) {
		var st unix.Stat_t
		err := unix.Fstat(int(pack.Fd()), &st)
		return st.Ctim.Nano(), err
	})
}

// SaveInUse is Save while processes live. Its snapshot need not be a state that the folder ever had.
func (f *Folder) SaveInUse(dir string, diffs *Diffs) ([]Change, error) {
	// A process can write to a mapped file without a new ctime. With the time 0, no file gets a stamp,
	// and the next snapshot reads them again.
	return f.save(dir, diffs, func(*os.File) (int64, error) { return 0, nil })
}

func (f *Folder) save(dir string, diffs *Diffs, clock func(*os.File) (int64, error)) (changes []Change, err error) {
	s := &saver{
		Folder:    f,
		older:     packReader{f.PackDir, map[string]*os.File{}},
		buffer:    buffers.Get().(*bufferPair),
		firstLink: map[uint64]*entry{},
	}
	defer buffers.Put(s.buffer)
	defer s.older.close()
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}()
	name := rand.Text()
	s.pack, err = os.OpenFile(filepath.Join(f.PackDir, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	s.now, err = clock(s.pack)
	if err == nil {
		err = walk(f.Root, f.Limit, s.add)
	}
	if err := errors.Join(err, s.pack.Close()); err != nil {
		return nil, err
	}
	needed, err := linkPacks(s.Entries, f.PackDir, dir)
	if err != nil {
		return nil, err
	}
	s.Image = f.Base
	if err := s.write(dir); err != nil {
		return nil, err
	}
	before := f.last
	packs := append(slices.Collect(maps.Keys(f.packs)), name)
	f.remember(s.Entries, needed)
	changes = changesOf(before, f.last)
	if diffs != nil {
		f.addDiffs(changes, before, *diffs) // while the packs still have the old contents
	}
	for _, pack := range packs {
		if !needed[pack] {
			err = errors.Join(err, os.Remove(filepath.Join(f.PackDir, pack)))
		}
	}
	return changes, err
}

// remember makes these entries the last snapshot.
func (f *Folder) remember(entries []*entry, packs map[string]bool) {
	f.last = make(map[string]*entry, len(entries))
	f.packs = packs
	f.inodes = make(map[uint64]*entry, len(entries))
	for _, e := range entries {
		f.last[e.Path] = e
		f.inodes[e.inode] = e
	}
}

// add puts a path into the manifest.
func (s *saver) add(p *dirEntry) (err error) {
	e := &entry{
		Path: p.path, Mode: p.Mode, UID: p.Uid, GID: p.Gid, Size: p.Size, Atime: p.Atim, Mtime: p.Mtim,
		inode: p.Ino, stamp: stampOf(&p.Stat_t, s.now),
	}
	before := s.last[p.path]
	if before == nil {
		before = s.inodes[p.Ino] // it may have been moved
	}
	if before == nil {
		before = &entry{}
	}
	switch original := s.firstLink[p.Ino]; {
	case original != nil:
		// It is a hard link to a file that this snapshot has already.
		e.Same = original.Path
		e.Target = original.Target
		e.Xattrs = original.Xattrs
		e.Extents = original.Extents
	case before.stamp == (stamp{p.Ino, p.Ctim.Nano()}):
		// It has not changed. Its mtime would not prove that, because `touch -d` can set it back.
		e.Target = before.Target
		e.Xattrs = before.Xattrs
		e.Extents = before.Extents
	default:
		err = s.read(p, e, before.Extents)
	}
	if err != nil {
		return err
	}
	if p.Nlink > 1 && e.kind() != unix.S_IFDIR && e.Same == "" {
		s.firstLink[p.Ino] = e
	}
	s.Entries = append(s.Entries, e)
	return nil
}

// read fills in the attributes and the content of a path that may have changed.
func (s *saver) read(p *dirEntry, e *entry, before []extent) (err error) {
	e.Xattrs, err = xattrsOf(p, s.buffer)
	if err != nil {
		return fmt.Errorf("read the attributes of %s: %w", p.path, err)
	}
	switch e.kind() {
	case unix.S_IFLNK:
		n, err := unix.Readlinkat(p.dir, p.name, s.buffer[0][:])
		if err == unix.EINVAL {
			return unix.ENOENT // a process has just replaced it
		}
		e.Target = string(s.buffer[0][:max(0, n)])
		return err
	case unix.S_IFREG:
		file, err := p.open(0)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }() // it was only read
		if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
			return errors.Join(err, unix.ENOENT)
		}
		return s.content(file, e, before)
	}
	return nil
}

// content stores the blocks of a file that its earlier extents do not have.
func (s *saver) content(file *os.File, e *entry, before []extent) error {
	for at := int64(0); at < e.Size; {
		data, err := file.Seek(at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) || err == nil && data >= e.Size {
			return nil
		}
		if err != nil {
			return err
		}
		hole, err := file.Seek(data, unix.SEEK_HOLE)
		if err != nil {
			return err
		}
		end := min(hole, e.Size)
		for at = data; at < end; {
			// Extents end at multiples of blockSize, so that they line up with the extents of the earlier snapshot.
			blockEnd := min(end, (at/blockSize+1)*blockSize)
			n, err := file.ReadAt(s.buffer[0][:blockEnd-at], at)
			if err == io.EOF {
				return nil // a process has just shortened it
			}
			if err != nil {
				return err
			}
			for len(before) > 0 && before[0].Offset < at {
				before = before[1:]
			}
			x, err := s.store(s.buffer[0][:n], at, before)
			if err != nil {
				return err
			}
			e.Extents = append(e.Extents, x)
			at += x.Size
		}
	}
	return nil
}

// store returns the first extent of before if that has the same data at the same offset. Otherwise it adds the
// data to the new pack.
func (s *saver) store(data []byte, offset int64, before []extent) (extent, error) {
	if len(before) > 0 && before[0].Offset == offset && before[0].Size == int64(len(data)) {
		old, err := s.older.read(before[0], s.buffer[1][:])
		if err != nil || bytes.Equal(old, data) {
			return before[0], err
		}
	}
	x := extent{offset, int64(len(data)), filepath.Base(s.pack.Name()), s.size}
	_, err := s.pack.Write(data)
	s.size += x.Size
	return x, err
}

// xattrsOf returns the attributes that a process in a sandbox can set.
func xattrsOf(p *dirEntry, buffer *bufferPair) (all map[string][]byte, err error) {
	const maxSize = 64 << 10
	path := p.name
	if p.dir != unix.AT_FDCWD {
		path = fmt.Sprintf("/proc/self/fd/%d/%s", p.dir, p.name)
	}
	n, err := unix.Llistxattr(path, buffer[0][:maxSize])
	if err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(string(buffer[0][:n]), "\x00") {
		if !strings.HasPrefix(name, "user.") && !strings.HasPrefix(name, "system.posix_acl_") && name != "security.capability" {
			continue
		}
		n, err = unix.Lgetxattr(path, name, buffer[1][:maxSize])
		if err == unix.ENODATA {
			continue // a process has just removed it
		}
		if err != nil {
			return nil, err
		}
		if all == nil {
			all = map[string][]byte{}
		}
		all[name] = bytes.Clone(buffer[1][:n])
	}
	return all, nil
}

// changesOf leaves out folders that exist, and files of which only the times differ.
func changesOf(before, now map[string]*entry) (changes []Change) {
	for path, e := range now {
		if e.kind() != unix.S_IFDIR && !sameContent(before[path], e) {
			changes = append(changes, Change{Path: path, Deleted: e.isWhiteout()})
		}
	}
	for path, old := range before {
		if now[path] == nil && old.kind() != unix.S_IFDIR && !old.isWhiteout() {
			changes = append(changes, Change{Path: path, Deleted: true})
		}
	}
	slices.SortFunc(changes, func(a, b Change) int { return strings.Compare(a.Path, b.Path) })
	return changes
}

// sameContent reports whether a path has the mode and the content that it had. old is nil for a new path.
func sameContent(old, e *entry) bool {
	if old == nil {
		return false
	}
	return old.Mode == e.Mode && old.Size == e.Size && old.Target == e.Target && slices.Equal(old.Extents, e.Extents)
}

// isWhiteout reports whether the entry marks a deleted path of the image. A sandbox can make no other device.
func (e *entry) isWhiteout() bool { return e.kind() == unix.S_IFCHR }
