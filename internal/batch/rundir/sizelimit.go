package rundir

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"focus/dataset"
	"focus/internal/fault/stalefile"
)

// SizeLimit is the size limit of a run's folder in bytes, or 0 for no limit. Closed shards, images and large
// values get 11/16 of it, the two open shards 1/16 each, the six logs of text 1/64 each, and the runs of evaluations
// 1/32. The rest is for the replies of unfinished tasks.
type SizeLimit int64

// limitShards gives the shards their part of the limit.
func (r SizeLimit) limitShards(c *dataset.Config) {
	if r <= 0 {
		return
	}
	largestShard := int(min(r/16, 256<<20))
	c.MaxBytes = int64(r / 16 * 11)
	c.ShardBytes = min(cmp.Or(c.ShardBytes, largestShard), largestShard)
}

// Replies returns the size of a file of replies, in a log that rotates.
func (r SizeLimit) Replies() int64 {
	const largest = 64 << 20
	return int64(cmp.Or(min(r/64, largest), largest))
}

// largestLog is the highest limit of a log of text.
const largestLog = 64 << 20

func (r SizeLimit) log(dir, name string) *logFile {
	return &logFile{path: filepath.Join(dir, name), limit: int64(min(r/64, largestLog))}
}

// logFile is a file of lines that is made when something is written to it. Above its limit, if it has
// one, it loses its older half.
type logFile struct {
	path  string
	limit int64
	f     *os.File
}

func (l *logFile) Write(b []byte) (n int, err error) {
	err = stalefile.Retry(func() error {
		more, err := l.writeOnce(b[n:])
		n += more
		if stalefile.Is(err) {
			_ = l.Close() // the handle is stale, so this fails too
			l.f = nil
		}
		return err
	})
	return n, err
}

func (l *logFile) writeOnce(b []byte) (n int, err error) {
	if l.f == nil {
		l.f, err = os.OpenFile(l.path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
		if err != nil {
			return 0, err
		}
	}
	n, err = l.f.Write(b)
	if err != nil || l.limit == 0 {
		return n, err
	}
	return n, l.shorten()
}

func (l *logFile) shorten() error {
	size, err := l.f.Seek(0, io.SeekEnd)
	if err != nil || size <= l.limit {
		return err
	}
	newer := make([]byte, l.limit/2)
	_, err = l.f.ReadAt(newer, size-l.limit/2)
	err = errors.Join(err, l.f.Close())
	l.f = nil // the next Write opens the new file
	if err != nil {
		return err
	}
	// The newer half begins inside a line, which is dropped.
	return dataset.WriteFile(nil, l.path, newer[bytes.IndexByte(newer, '\n')+1:])
}

func (l *logFile) Close() error {
	if l.f == nil {
		return nil
	}
	if err := l.f.Close(); !stalefile.Is(err) {
		return err
	}
	return nil // the last lines may be lost, but a log holds no rows
}
