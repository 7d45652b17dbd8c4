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
	// blockSize is the most bytes of an extent.
	blockSize = 256 << 10
)

// manifest is stored with gob, because a path need not be UTF-8.
type manifest struct {
	Boot, Image string
	// Entries has each folder before its content. The first is the root.
	Entries []*entry
}

// entry is a path in a manifest. The names of its exported fields are stored.
type entry struct {
	Path           string
	Mode, UID, GID uint32
	Size           int64
	Atime, Mtime   unix.Timespec
	// Target is the target of a symbolic link. Same is the earlier path of a file with several names.
	Target, Same string
	Xattrs       map[string][]byte
	Extents      []extent
	// stamp is the stamp that the file had when it was read. It is zero if the file must be read again.
	stamp stamp
	inode uint64
}

func (e *entry) kind() uint32 { return e.Mode & unix.S_IFMT }

// extent is a part of a file, with its position At in a pack.
type extent struct {
	Offset, Size int64
	Pack         string
	At           int64
}

// stamp changes whenever its file does, because no process can set a ctime.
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

var bootID = sync.OnceValues(func() ([]byte, error) { return os.ReadFile("/proc/sys/kernel/random/boot_id") })

// write is the last step of a snapshot, so one with a manifest is complete.
func (m manifest) write(dir string) error {
	id, err := bootID()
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
	id, err := bootID()
	if err != nil {
		return m, err
	}
	b, err := os.ReadFile(filepath.Join(dir, manifestName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return m, err
	}
	// Nothing is synced, so after a reboot a pack could have wrong content under a good manifest.
	if gob.NewDecoder(bytes.NewReader(b)).Decode(&m) != nil || m.Boot != string(id) {
		return m, fmt.Errorf("%s is missing, not whole, or from before a reboot: %w", dir, ErrLost)
	}
	return m, nil
}

// packReader opens each pack of a folder once.
type packReader struct {
	dir   string
	files map[string]*os.File
}

func (p *packReader) read(e extent, buffer []byte) ([]byte, error) {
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

func (p *packReader) close() {
	for _, f := range p.files {
		_ = f.Close() // it was only read
	}
}

// linkPacks makes hard links in the folder to for the packs that entries need, and returns their names.
func linkPacks(entries []*entry, from, to string) (map[string]bool, error) {
	needed := map[string]bool{}
	for _, e := range entries {
		for _, x := range e.Extents {
			needed[x.Pack] = true
		}
	}
	for pack := range needed {
		err := os.Link(filepath.Join(from, pack), filepath.Join(to, pack))
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	return needed, nil
}

// bufferPair holds two blocks, so that a new one can be compared with an old one.
type bufferPair [2][blockSize]byte

var buffers = sync.Pool{New: func() any { return new(bufferPair) }}
