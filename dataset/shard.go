package dataset

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"path/filepath"

	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/zeebo/xxh3"
)

// shardFile is a shard that is being written, under a temporary name.
type shardFile struct {
	fs FS
	// tmp is empty after the file got its final name.
	tmp    string
	path   string
	lim    limits
	file   File
	sink   *sink
	out    *bufio.Writer
	stream *ipc.Writer
	batch  *array.RecordBuilder
	// Only the encoders of the shard's table are set.
	sampleEncoders []encoder[*sampleRow]
	nodeEncoders   []encoder[*Node]
	// pending is the estimated size of the open batch, and pendingRows its
	// number of rows.
	pending     int
	pendingRows int
	shard       Shard
	receipt     receipt
}

// limits say when a batch is full.
type limits struct{ batchBytes, batchRows int }

// sink hashes and counts the bytes of the file.
type sink struct {
	file  File
	sum   hash.Hash
	quick *xxh3.Hasher
	bytes int64
}

func (s *sink) Write(p []byte) (int, error) {
	n, err := s.file.Write(p)
	s.sum.Write(p[:n])
	_, _ = s.quick.Write(p[:n]) // a hash returns no error
	s.bytes += int64(n)
	return n, err
}

func createShard(cfg Config, t table, number int) (*shardFile, error) {
	s := &shardFile{fs: cfg.FS, lim: limits{cfg.BatchBytes, cfg.BatchRows}, shard: Shard{Name: nameShard(t, number)}}
	s.path = filepath.Join(cfg.Dir, filepath.FromSlash(s.shard.Name))
	s.tmp = s.path + tmpSuffix
	var err error
	if s.file, err = s.fs.Create(s.tmp); err != nil {
		return nil, fmt.Errorf("create %s: %w", s.tmp, err)
	}
	s.sink = &sink{file: s.file, sum: sha256.New(), quick: xxh3.New()}
	s.out = bufio.NewWriterSize(s.sink, 1<<16)
	schema := cfg.Metadata.schema(t, cfg.format())
	s.stream = ipc.NewWriter(s.out, append(cfg.Compression.options(), ipc.WithSchema(schema), ipc.WithAllocator(cfg.mem))...)
	s.batch = array.NewRecordBuilder(cfg.mem, schema)
	if t == tableSamples {
		s.shard.Kinds = map[Kind]int{}
		s.sampleEncoders = bind(schema.Fields(), sampleEncoders)
	} else {
		s.nodeEncoders = bind(schema.Fields(), nodeEncoders)
	}
	return s, nil
}

// room closes the open batch if a row of this size does not fit.
func (s *shardFile) room(size int) error {
	if s.pendingRows > 0 && (s.pending+size > s.lim.batchBytes || s.pendingRows >= s.lim.batchRows) {
		if err := s.flush(); err != nil {
			return err
		}
	}
	s.pending += size
	s.pendingRows++
	s.shard.Rows++
	return nil
}

func (s *shardFile) addSample(row *Sample, info infoJSON) error {
	if err := s.room(row.bytes(info)); err != nil {
		return err
	}
	encodeRow(s.batch.Field, s.sampleEncoders, &sampleRow{row, info})
	s.shard.Kinds[row.Kind]++
	return nil
}

func (s *shardFile) addNode(row *Node) error {
	if err := s.room(row.bytes()); err != nil {
		return err
	}
	encodeRow(s.batch.Field, s.nodeEncoders, row)
	return nil
}

// size returns the estimated size of the shard.
func (s *shardFile) size() int { return int(s.sink.bytes) + s.out.Buffered() + s.pending }

// flush writes the open batch.
func (s *shardFile) flush() error {
	rec := s.batch.NewRecord()
	defer rec.Release()
	s.pending, s.pendingRows = 0, 0
	if err := s.stream.Write(rec); err != nil {
		return fmt.Errorf("write a batch to %s: %w", s.tmp, err)
	}
	return nil
}

// finish makes the file durable under its temporary name.
func (s *shardFile) finish() error {
	if s.pendingRows > 0 {
		if err := s.flush(); err != nil {
			return err
		}
	}
	for _, step := range []func() error{s.stream.Close, s.out.Flush, s.file.Sync} {
		if err := step(); err != nil {
			return fmt.Errorf("finish %s: %w", s.tmp, err)
		}
	}
	file := s.file
	s.file = nil
	if err := file.Close(); err != nil {
		return fmt.Errorf("close %s: %w", s.tmp, err)
	}
	s.shard.Bytes, s.shard.SHA256 = s.sink.bytes, hex.EncodeToString(s.sink.sum.Sum(nil))
	s.receipt.sha256, s.receipt.quick = s.shard.SHA256, s.sink.quick.Sum128()
	return nil
}

// discard closes and deletes the temporary file.
func (s *shardFile) discard() error {
	s.release()
	var err error
	if s.file != nil {
		err = s.file.Close()
	}
	if s.tmp != "" {
		err = errors.Join(err, s.fs.Remove(s.tmp))
	}
	return err
}

// publish gives the file its final name. The caller must then sync the
// directory.
func (s *shardFile) publish() error {
	if err := s.fs.Rename(s.tmp, s.path); err != nil {
		return fmt.Errorf("rename %s: %w", s.tmp, err)
	}
	s.tmp = ""
	return nil
}

// release frees the open batch.
func (s *shardFile) release() {
	if s.batch != nil {
		s.batch.Release()
		s.batch = nil
	}
}
