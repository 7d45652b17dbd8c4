package dataset

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/apache/arrow/go/v17/arrow/ipc"
)

// stretch is a part of a shard. Its checksum proves it without the rest of the file.
type stretch struct {
	From, Bytes int64
	CRC         uint32
}

// layout says where the schema and the record batches of a shard are.
type layout struct {
	Metadata Metadata
	Head     stretch
	Batches  []stretch
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// meter counts the bytes that an Arrow reader takes. The reader takes exactly one
// message at a time.
type meter struct {
	in     io.Reader
	at     int64
	before stretch
	lent   bool // the caller's code has a row
}

func (m *meter) Read(p []byte) (int, error) {
	n, err := m.in.Read(p)
	m.at += int64(n)
	m.before.CRC = crc32.Update(m.before.CRC, castagnoli, p[:n])
	return n, err
}

// cut returns what was read since the last cut.
func (m *meter) cut() stretch {
	out := m.before
	out.Bytes = m.at - out.From
	m.before = stretch{From: m.at}
	return out
}

// read returns the bytes of a stretch, if they are still those of the index.
func (p stretch) read(f *os.File) ([]byte, error) {
	b := make([]byte, p.Bytes)
	if _, err := f.ReadAt(b, p.From); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if crc32.Checksum(b, castagnoli) != p.CRC {
		return nil, fmt.Errorf("%w: the bytes from %d to %d have changed", ErrDamaged, p.From, p.From+p.Bytes)
	}
	return b, nil
}

// readParts opens a shard without a look at its hash, so only stretches may be read.
func (r *Run) readParts(s Shard, use func(*os.File) error) error {
	f, err := os.Open(filepath.Join(r.Dir, filepath.FromSlash(s.Name)))
	if err != nil {
		return fmt.Errorf("read %s: %w: %w", s.Name, ErrDamaged, err)
	}
	if err := errors.Join(use(f), f.Close()); err != nil {
		return fmt.Errorf("read %s: %w", s.Name, err)
	}
	return nil
}

// rowsAt reads the rows of the record batches from from to to, and nothing else of the shard.
// Rows for which read returns nil are left out.
func rowsAt[R any](r *Run, s Shard, l layout, from, to int, read batchReader[R]) ([]*R, error) {
	var rows []*R
	err := r.readParts(s, func(f *os.File) error {
		head, err := l.Head.read(f)
		for _, batch := range l.Batches[from:to] {
			if err != nil {
				return err
			}
			var body []byte
			if body, err = batch.read(f); err != nil {
				return err
			}
			stream := io.MultiReader(bytes.NewReader(head), bytes.NewReader(body))
			err = readStream(stream, r.mem, func(rd *ipc.Reader, _ *meter) error {
				if !rd.Next() {
					return errors.Join(ErrDamaged, rd.Err())
				}
				readRow := read(rd.Record())
				for i := range int(rd.Record().NumRows()) {
					row, err := readRow(i)
					if err != nil {
						return fmt.Errorf("row %d of a batch: %w", i, err)
					}
					if row != nil {
						rows = append(rows, row)
					}
				}
				return nil
			})
		}
		return err
	})
	return rows, err
}
