package dataset

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"

	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/apache/arrow/go/v17/arrow/memory"
)

// Run reads the files of a run that are in its manifest.
type Run struct {
	Dir      string
	Manifest Manifest

	mem memory.Allocator
	// seen, if set, gets the metadata of each file.
	seen func(s Shard, md Metadata, format int)
	// receipts is nil unless the writer reads its own run.
	receipts map[string]receipt
	// tasks lets the rows of a large task share it.
	tasks *taskReader
}

// Read opens the run in dir. It reads only the manifest.
func Read(dir string) (*Run, error) {
	m, err := readManifest(dir)
	if err != nil {
		return nil, err
	}
	return &Run{Dir: dir, Manifest: m, mem: memory.DefaultAllocator, tasks: &taskReader{dir: dir}}, nil
}

// Samples iterates over the rows of all samples shards, in the order of the
// files. It stops after an error.
func (r *Run) Samples() iter.Seq2[*Sample, error] {
	return rowsOf(r, tableSamples, r.readSamples)
}

// Nodes iterates over the rows of all nodes shards, in the order of the files.
// It stops after an error.
func (r *Run) Nodes() iter.Seq2[*Node, error] {
	return rowsOf(r, tableNodes, readNodes)
}

// Metadata returns the metadata of the first file.
func (r *Run) Metadata() (out Metadata, err error) {
	if len(r.Manifest.Shards) == 0 {
		return Metadata{RunID: r.Manifest.RunID}, nil
	}
	s := r.Manifest.Shards[0]
	t, _, _ := s.parse()
	use := func(rd *ipc.Reader, _ *meter) (err error) {
		out, err = readMetadata(rd.Schema(), t)
		return err
	}
	if l := r.Manifest.Pairs()[0].cachedLayout(t); l != nil {
		return l.Metadata, nil
	}
	return out, r.openShard(s, use)
}

func (r *Run) shards(t table) []Shard {
	var out []Shard
	for _, s := range r.Manifest.Shards {
		if of, _, _ := s.parse(); of == t {
			out = append(out, s)
		}
	}
	return out
}

func rowsOf[R any](r *Run, t table, read batchReader[R]) iter.Seq2[*R, error] {
	return func(yield func(*R, error) bool) {
		for _, s := range r.shards(t) {
			for row, err := range rowsIn(r, t, s, read) {
				if !yield(row, err) || err != nil {
					return
				}
			}
		}
	}
}

// errStop ends an iteration that the caller stopped.
var errStop = errors.New("stop")

// rowsIn iterates over the rows of one shard.
func rowsIn[R any](r *Run, t table, s Shard, read batchReader[R]) iter.Seq2[*R, error] {
	return func(yield func(*R, error) bool) {
		_, err := scanShard(r, t, s, read, func(_ int, row *R) error {
			if !yield(row, nil) {
				return errStop
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStop) {
			yield(nil, err)
		}
	}
}

// scanShard checks a file, passes each row to visit, with the number of its record
// batch, and returns where the batches are.
func scanShard[R any](r *Run, t table, s Shard, read batchReader[R], visit func(batch int, row *R) error) (layout, error) {
	var out layout
	err := r.openShard(s, func(rd *ipc.Reader, at *meter) error {
		md, err := readMetadata(rd.Schema(), t)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		if md.RunID != r.Manifest.RunID {
			return fmt.Errorf("%w: it belongs to run %s", ErrDamaged, md.RunID)
		}
		if r.seen != nil {
			r.seen(s, md, formatOf(rd.Schema()))
		}
		out.Head, out.Metadata = at.cut(), md
		n := 0
		for rd.Next() {
			out.Batches = append(out.Batches, at.cut())
			rec := rd.Record()
			readRow := read(rec)
			for i := range int(rec.NumRows()) {
				row, err := readRow(i)
				if s.lostFileWith(r.Dir, err) {
					return ErrDeleted
				}
				if err != nil {
					return fmt.Errorf("row %d: %w", n, err)
				}
				at.lent = true
				if err := visit(len(out.Batches)-1, row); err != nil {
					return err
				}
				at.lent = false
				n++
			}
		}
		if err := rd.Err(); err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("%w: after row %d: %w", ErrDamaged, n, err)
		}
		// A stream that was cut off can look complete.
		if n != s.Rows {
			return fmt.Errorf("%w: %d rows, the manifest says %d", ErrDamaged, n, s.Rows)
		}
		return nil
	})
	if err != nil {
		return layout{}, err
	}
	return out, nil
}

// openShard checks a file and passes its stream to use. The hash is checked
// before Arrow reads anything, because a flipped bit in a schema can make the
// reader allocate hundreds of gigabytes.
func (r *Run) openShard(s Shard, use func(*ipc.Reader, *meter) error) (err error) {
	f, err := prove(r.Dir, s, r.receipts[s.Name])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := readStream(bufio.NewReaderSize(f, 1<<18), r.mem, use); err != nil {
		return fmt.Errorf("read %s: %w", s.Name, err)
	}
	return nil
}

// readStream passes an Arrow stream to use.
func readStream(in io.Reader, mem memory.Allocator, use func(*ipc.Reader, *meter) error) (err error) {
	at := &meter{in: in}
	defer func() {
		if at.lent {
			return // a panic is the caller's
		}
		// The reader can panic on bytes that this package did not write.
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: the Arrow reader panicked: %v", ErrDamaged, r)
		}
	}()
	rd, err := ipc.NewReader(at, ipc.WithAllocator(mem))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	defer rd.Release()
	return use(rd, at)
}

// afterDeleting tells somebody who has deleted a shard on purpose how the run becomes readable again.
const afterDeleting = "A training takes a deleted shard out of its manifest when it goes on, and the rest can then be read"

// prove opens a file and checks its size and hash.
func prove(dir string, s Shard, written receipt) (*os.File, error) {
	f, err := os.Open(filepath.Join(dir, filepath.FromSlash(s.Name)))
	if err != nil && s.deletedFrom(dir) {
		return nil, fmt.Errorf("read %s: %w", s.Name, ErrDeleted)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w: %w. %s", s.Name, ErrDamaged, err, afterDeleting)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w: %w", s.Name, ErrDamaged, err)
	}
	if written.covers(s, f) {
		return f, nil
	}
	sum := sha256.New()
	n, err := io.Copy(sum, f)
	if err == nil {
		switch got := hex.EncodeToString(sum.Sum(nil)); {
		case n != s.Bytes:
			err = fmt.Errorf("read %s: %w: %d bytes, the manifest says %d", s.Name, ErrDamaged, n, s.Bytes)
		case got != s.SHA256:
			err = fmt.Errorf("read %s: %w: SHA-256 is %s, the manifest says %s", s.Name, ErrDamaged, got, s.SHA256)
		default:
			_, err = f.Seek(0, io.SeekStart)
		}
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
