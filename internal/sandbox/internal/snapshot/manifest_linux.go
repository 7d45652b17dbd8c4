package snapshot

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	manifestName = "manifest"
	// block is the most bytes of an extent.
	block = 256 << 10
)

// manifest is stored with gob, because a path need not be UTF-8.
type manifest struct {
	Boot, Image string
	// Entries has each folder before its content. The first is the root.
	Entries []*entry
}

type entry struct {
	Path           string
	Mode, UID, GID uint32
	Size           int64
	Atime, Mtime   unix.Timespec
	// Target is that of a symbolic link. Same is the earlier path of a file with several names.
	Target, Same string
	Xattrs       map[string][]byte
	Extents      []extent
	// seen is the file in the folder, and zero if that proves nothing.
	seen  stamp
	inode uint64
}

func (e *entry) kind() uint32 { return e.Mode & unix.S_IFMT }

// extent is a part of a file, at a place in a pack.
type extent struct {
	Offset, Size int64
	Pack         string
	At           int64
}

type stamp struct {
	inode uint64
	ctime int64
}

// stampOf returns the stamp of a file, unless it can change again within the same tick of the clock as now.
func stampOf(st *unix.Stat_t, now int64) stamp {
	if st.Ctim.Nano() >= now {
		return stamp{}
	}
	return stamp{st.Ino, st.Ctim.Nano()}
}

var boot = sync.OnceValues(func() ([]byte, error) { return os.ReadFile("/proc/sys/kernel/random/boot_id") })

// write is the last step of a snapshot, so one with a manifest is whole.
func (m manifest) write(dir string) error {
	id, err := boot()
	if err != nil {
		return err
	}
	m.Boot = string(id)
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(m); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, manifestName), b.Bytes(), 0o600)
}

func readManifest(dir string) (m manifest, err error) {
	id, err := boot()
	if err != nil {
		return m, err
	}
	b, err := os.ReadFile(filepath.Join(dir, manifestName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return m, err
	}
	if gob.NewDecoder(bytes.NewReader(b)).Decode(&m) != nil || m.Boot != string(id) {
		return m, fmt.Errorf("%s is missing, not whole, or from before a reboot: %w", dir, ErrLost)
	}
	return m, nil
}

// packs opens each pack of a folder once.
type packs struct {
	dir   string
	files map[string]*os.File
}

func (p *packs) read(e extent, buffer []byte) ([]byte, error) {
	if p.files[e.Pack] == nil {
		f, err := os.Open(filepath.Join(p.dir, e.Pack))
		if err != nil {
			return nil, err
		}
		p.files[e.Pack] = f
	}
	_, err := p.files[e.Pack].ReadAt(buffer[:e.Size], e.At)
	return buffer[:e.Size], err
}

func (p *packs) close() {
	for _, f := range p.files {
		_ = f.Close() // it was only read
	}
}

// link gives the folder to the packs that entries need, and returns their names.
func link(entries []*entry, from, to string) (map[string]bool, error) {
	needed := map[string]bool{}
	for _, e := range entries {
		for _, x := range e.Extents {
			needed[x.Pack] = true
		}
	}
	for pack := range needed {
		if err := os.Link(filepath.Join(from, pack), filepath.Join(to, pack)); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	return needed, nil
}

var buffers = sync.Pool{New: func() any { return new([2][block]byte) }}
