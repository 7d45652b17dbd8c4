package picture

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/google/renameio/v2"
	"golang.org/x/sync/singleflight"

	"focus/rollout"
)

// Folder is the name of the folder of a run that has its pictures. Each file is named by its hash.
const Folder = "pictures"

// ColumnFolder is the folder of a run that has the large values of its tasks, in the same way.
const ColumnFolder = "columns"

// ErrDamaged says that a file of a store is not the picture that it is named for.
var ErrDamaged = errors.New("the file is damaged, because its name is not its SHA-256")

// Remedy says what to do about a stored picture that is missing or damaged.
const Remedy = "copy the run again with its folder " + Folder + "/, or build a new run from it with `focus run JOB --reuse RUN`"

// Store is the pictures of one run. It is safe for concurrent use. It makes its folder for the first picture.
type Store struct {
	dir string
	// noun and remedy are for errors.
	noun, remedy string
	writing      singleflight.Group
	usage        usage
	written      atomic.Int64
}

// NewStore returns the store of the run in a folder.
func NewStore(run string) *Store {
	return &Store{dir: filepath.Join(run, Folder), noun: "picture", remedy: Remedy}
}

// NewColumnStore returns a store that has the large values of a run's tasks instead of pictures.
func NewColumnStore(run string) *Store {
	return &Store{dir: filepath.Join(run, ColumnFolder), noun: "large column", remedy: "copy the run again with its folder " + ColumnFolder + "/"}
}

// ValidHash reports whether a text can name a picture. Such a text is safe in a path.
func ValidHash(text string) bool {
	return len(text) == 64 && strings.Trim(text, "0123456789abcdef") == ""
}

// Read returns the bytes of the picture with a hash. The error for a missing one is [os.ErrNotExist].
func (s *Store) Read(sha256 string) ([]byte, error) {
	if !ValidHash(sha256) {
		return nil, fmt.Errorf("%.80q is not the SHA-256 of a %s: %w", sha256, s.noun, os.ErrNotExist)
	}
	path := filepath.Join(s.dir, sha256)
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s %s: %w: %s", s.noun, path, os.ErrNotExist, s.remedy)
	}
	if err != nil {
		return nil, fmt.Errorf("read a %s: %w", s.noun, err)
	}
	if hash(data) != sha256 {
		return nil, fmt.Errorf("%s %s: %w: %s", s.noun, path, ErrDamaged, s.remedy)
	}
	return data, nil
}

// Has reports whether the store has the right bytes for a hash. It reads them, because a copy of a run can have
// a file that is cut.
func (s *Store) Has(sha256 string) bool {
	s.usage.note(sha256, 0, nil) // first, because whoever asks relies on the answer
	data, err := s.Read(sha256)
	s.usage.note(sha256, len(data), nil)
	return err == nil
}

// Attach returns p with the store's file as its bytes. It is for a picture that was read from a row or a log.
func (s *Store) Attach(p rollout.Picture) rollout.Picture {
	reader := &file{store: s, sha256: p.SHA256}
	s.usage.note(p.SHA256, 0, reader)
	p.File = reader
	return p
}

// Put writes a picture, unless the store has it. It replaces a damaged file.
func (s *Store) Put(p rollout.Picture) error {
	if !ValidHash(p.SHA256) {
		return fmt.Errorf("store a picture: %.80q is not a SHA-256", p.SHA256)
	}
	s.usage.note(p.SHA256, 0, nil) // the call that this one waits for may have noted an earlier period
	// A second caller waits, because a file that has its name is not yet safe on the disk.
	_, err, _ := s.writing.Do(p.SHA256, func() (any, error) {
		if s.Has(p.SHA256) {
			return nil, nil
		}
		return nil, s.write(p)
	})
	if err != nil {
		return fmt.Errorf("store %s %s: %w", s.noun, p.SHA256, err)
	}
	return nil
}

// Offload is Put, after which p and all its copies read their bytes from the store. So the store must outlive
// them. It costs nothing for a picture that was offloaded before.
func (s *Store) Offload(p rollout.Picture) error {
	f, ours := p.File.(*file)
	if ours && f.isIn(s) {
		return nil
	}
	if ours {
		s.usage.note(p.SHA256, 0, f) // first, so that the file is not deleted between the two steps
	}
	if err := s.Put(p); err != nil {
		return err
	}
	if ours {
		f.moveTo(s, p.SHA256)
	}
	return nil
}

func (s *Store) write(p rollout.Picture) error {
	data, err := p.Bytes()
	if err != nil {
		return err
	}
	if hash(data) != p.SHA256 {
		return errors.New("its bytes have another hash")
	}
	if err := s.makeFolder(); err != nil {
		return err
	}
	// The umask does not apply, because a trainer may run as another user.
	err = renameio.WriteFile(filepath.Join(s.dir, p.SHA256), data, 0o644, renameio.WithTempDir(s.dir), renameio.IgnoreUmask())
	if err != nil {
		return err
	}
	s.usage.note(p.SHA256, len(data), nil)
	s.written.Add(int64(len(data)))
	return syncFolder(s.dir)
}

func (s *Store) makeFolder() error {
	_, err, _ := s.writing.Do(Folder, func() (any, error) {
		if _, err := os.Stat(s.dir); err == nil {
			return nil, nil
		}
		if err := os.MkdirAll(s.dir, 0o777); err != nil {
			return nil, err
		}
		return nil, syncFolder(filepath.Dir(s.dir))
	})
	return err
}

func syncFolder(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// file is the bytes of a picture: in memory, or in a store.
type file struct {
	mu     sync.Mutex
	data   []byte
	store  *Store
	sha256 string
	// source is the hash of the file that New has rewritten, or empty. It never changes.
	source string
}

func (f *file) Bytes() ([]byte, error) {
	f.mu.Lock()
	data, store := f.data, f.store
	sha256 := f.sha256
	f.mu.Unlock()
	if store == nil {
		return data, nil
	}
	return store.Read(sha256)
}

func (f *file) isIn(s *Store) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.store == s
}

func (f *file) moveTo(s *Store, sha256 string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.data = nil
	f.store = s
	f.sha256 = sha256
}
