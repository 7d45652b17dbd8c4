package downloads

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// partSuffix marks a file that is being written. Its writer holds a lock on it.
	partSuffix = ".part"
	// lockRetry is the time between two tries for that lock.
	lockRetry = 25 * time.Millisecond
	// block is what a file takes on the disk beyond its bytes, at most.
	block = 4 << 10
)

// store is a folder with a file for each answer, which processes can share. A file has the body, then its [head] as
// JSON, then the length of that in four bytes. The file's time is the time of its last use.
type store struct {
	dir      string
	maxBytes int64

	mu sync.Mutex
	// room is how many bytes this process may write before it measures the folder again.
	room int64
}

// head describes an answer.
type head struct {
	// URL is for people who look into the cache.
	URL     string
	Status  int
	Header  http.Header
	Size    int64
	Fetched time.Time
}

func (h head) isError() bool { return h.Status >= http.StatusBadRequest }

// entry is an answer. Its file stays readable until it is closed, even if the cache removes it.
type entry struct {
	head
	file *os.File
}

func (e *entry) Close() error { return e.file.Close() }

func (s *store) path(key string) string { return filepath.Join(s.dir, key) }

// open returns the answer of a key. It returns nil if there is none, or if its file is damaged.
func (s *store) open(key string) (*entry, error) {
	file, err := os.Open(s.path(key))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	h, ok := readHead(file)
	if !ok {
		return nil, file.Close()
	}
	_ = os.Chtimes(file.Name(), time.Time{}, time.Now()) // without it, the file is only evicted earlier
	return &entry{h, file}, nil
}

func readHead(file *os.File) (h head, ok bool) {
	const maxHead = 1 << 20
	var length uint32
	end, err := file.Seek(-4, io.SeekEnd)
	if err != nil || binary.Read(file, binary.BigEndian, &length) != nil || int64(length) > min(end, maxHead) {
		return h, false
	}
	size := end - int64(length)
	err = json.NewDecoder(io.NewSectionReader(file, size, int64(length))).Decode(&h)
	return h, err == nil && h.Size == size && h.Header != nil
}

// part is an answer that is being written. Only one exists for a key, in all processes.
type part struct {
	store *store
	file  *os.File
	size  int64
}

// claim waits until nobody else writes the answer of a key. The caller must commit or discard the part.
func (s *store) claim(ctx context.Context, key string) (*part, error) {
	for {
		file, err := lockPart(s.path(key) + partSuffix)
		if err != nil {
			return nil, err
		}
		if file != nil {
			return &part{store: s, file: file}, nil
		}
		select {
		case <-time.After(lockRetry):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// lockPart returns nil if another writer has the file. The kernel releases the lock of one that was killed.
func lockPart(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, file.Close()
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	// The writer before may have renamed or removed the file after it was opened here.
	locked, errLocked := file.Stat()
	named, errNamed := os.Stat(path)
	if errLocked != nil || errNamed != nil || !os.SameFile(locked, named) {
		return nil, file.Close()
	}
	return file, nil
}

// idle returns how long nothing has been written to the part of a key, or 0 if there is none.
func (s *store) idle(key string) time.Duration {
	info, err := os.Stat(s.path(key) + partSuffix)
	if err != nil {
		return 0
	}
	return time.Since(info.ModTime())
}

// reset drops what an earlier try, or a process that was killed, has written.
func (p *part) reset() error {
	p.size = 0
	return p.file.Truncate(0)
}

// Write appends to the body. Its errors are of the type [*Failure].
func (p *part) Write(data []byte) (int, error) {
	if err := p.store.checkFits(p.size + int64(len(data))); err != nil {
		return 0, err
	}
	if err := p.store.reserve(int64(len(data))); err != nil {
		return 0, storageFailure(err)
	}
	n, err := p.file.WriteAt(data, p.size)
	p.size += int64(n)
	if err != nil {
		return n, storageFailure(err)
	}
	return n, nil
}

func storageFailure(err error) *Failure {
	return failure(Storage, "the cache in sandbox.dir does not work: %v", err)
}

// checkFits returns an error if a body is too large even for an empty cache.
func (s *store) checkFits(size int64) error {
	if size > s.maxBytes-8*block {
		return failure(TooLarge, "the file is larger than the cache: raise sandbox.cache_gb")
	}
	return nil
}

// commit makes the part the answer of its key. After an error the part must be discarded.
func (p *part) commit(h head) (*entry, error) {
	h.Size = p.size
	text, _ := json.Marshal(h) // it is plain data
	text = binary.BigEndian.AppendUint32(text, uint32(len(text)))
	if err := p.store.reserve(int64(len(text)) + block); err != nil {
		return nil, err
	}
	_, err := p.file.WriteAt(text, p.size)
	// Without the sync, a crash of the machine could leave zeros under the final name.
	if err := errors.Join(err, p.file.Sync()); err != nil {
		return nil, err
	}
	if err := os.Rename(p.file.Name(), strings.TrimSuffix(p.file.Name(), partSuffix)); err != nil {
		return nil, err
	}
	return &entry{h, p.file}, nil
}

// discard removes the part, which the next writer would otherwise do.
func (p *part) discard() {
	_ = os.Remove(p.file.Name())
	_ = p.file.Close()
}

// reserve makes room for bytes that are about to be written.
func (s *store) reserve(size int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if size > s.room {
		// Other processes write too, so each takes only a small step before it looks again.
		step := max(size, s.maxBytes/64)
		used, err := s.shrinkTo(s.maxBytes - step)
		if err != nil {
			return err
		}
		s.room = min(step, s.maxBytes-used)
	}
	if size > s.room {
		return errors.New("it is full of downloads that have not ended: raise sandbox.cache_gb")
	}
	s.room -= size
	return nil
}

// shrinkTo removes the files that were used longest ago, until the others fit. It returns the size of those.
func (s *store) shrinkTo(maxBytes int64) (used int64, err error) {
	names, err := os.ReadDir(s.dir)
	if err != nil {
		return 0, err
	}
	var files []fs.FileInfo
	for _, name := range names {
		if info, err := name.Info(); err == nil { // another process may have removed it
			files = append(files, info)
			used += info.Size() + block
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for _, info := range files {
		if used > maxBytes && s.remove(info.Name()) {
			used -= info.Size() + block
		}
	}
	return used, nil
}

// remove removes a file unless it is being written, and reports whether it is gone.
func (s *store) remove(name string) bool {
	if strings.HasSuffix(name, partSuffix) {
		file, _ := lockPart(s.path(name)) // after an error it stays
		if file != nil {
			(&part{file: file}).discard()
		}
		return file != nil
	}
	err := os.Remove(s.path(name))
	return err == nil || errors.Is(err, fs.ErrNotExist)
}
