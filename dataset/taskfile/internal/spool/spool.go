// Package spool keeps rows so that they can be read in any order with little memory. Rows are
// stored in blocks. The first blocks stay in memory, so small data sets need no disk. The others
// go to a temporary file without a name, which is gone when the process ends, however it ends.
package spool

import (
	"encoding/binary"
	"fmt"
	"iter"
	"os"
	"slices"
	"sort"
	"unsafe"
	"weak"

	"focus/dataset/taskfile/internal/rowfile"
)

const (
	// blockSize is about the number of bytes in a block of rows, all of which are read to get one row.
	blockSize = 32 << 10
	// memoryBytes is about the number of bytes that stay in memory.
	memoryBytes = 16 << 20
	// largeBytes is the size above which a block is not copied: all who read its rows share its memory.
	largeBytes = 1 << 20
	// headSize is the number of bytes before each row in a block, which hold its length, its line number and its kind.
	headSize = 4 + 8 + 1
)

// Block holds consecutive rows in one buffer.
type Block struct {
	rows int
	data []byte
}

// Add copies a row into the block.
func (b *Block) Add(r rowfile.Row) {
	if b.data == nil {
		b.data = make([]byte, 0, blockSize+blockSize/4)
	}
	b.data = binary.LittleEndian.AppendUint32(b.data, uint32(len(r.Text)))
	b.data = binary.LittleEndian.AppendUint64(b.data, uint64(r.At))
	b.data = append(append(b.data, byte(r.Kind)), r.Text...)
	b.rows++
}

// AddWritten adds a row whose text is appended by write, so that a large row needs no copy. It adds nothing
// after an error.
func (b *Block) AddWritten(kind rowfile.Kind, write func([]byte) ([]byte, error)) error {
	start := len(b.data)
	head := [headSize]byte{headSize - 1: byte(kind)}
	data, err := write(append(b.data, head[:]...))
	if err != nil {
		return err
	}
	binary.LittleEndian.PutUint32(data[start:], uint32(len(data)-start-headSize))
	b.data = data
	b.rows++
	return nil
}

// Full reports whether the next row belongs in a new block.
func (b *Block) Full() bool { return len(b.data) >= blockSize }

// Reset empties the block and keeps its memory.
func (b *Block) Reset() { b.rows, b.data = 0, b.data[:0] }

// Rows returns the rows with their positions in the block.
func (b *Block) Rows() iter.Seq2[int, rowfile.Row] {
	return func(yield func(int, rowfile.Row) bool) {
		for i, rest := 0, b.data; len(rest) > 0; i++ {
			end := headSize + int(binary.LittleEndian.Uint32(rest))
			row := rowfile.Row{At: int(binary.LittleEndian.Uint64(rest[4:])), Kind: rowfile.Kind(rest[12]), Text: rest[headSize:end]}
			if !yield(i, row) {
				return
			}
			rest = rest[end:]
		}
	}
}

// Spool is a list of rows that moves to a temporary file when it grows large. It is not safe for concurrent use. The
// zero value is empty.
type Spool struct {
	// ends has the number of rows and bytes up to the end of each block.
	ends []position
	// memory has the first blocks, which stay in memory unless they are large, by their numbers.
	memory map[int][]byte
	file   *os.File
	// large has a weak pointer to each large block, by its number, so that a block which somebody still uses is not
	// read again.
	large map[int]weak.Pointer[byte]
	// last caches the block that was last read from the file, and lastEnd is the position of its end.
	last    []byte
	lastEnd position
}

type position struct {
	rows  int
	bytes int64
}

func (s *Spool) start(block int) position {
	if block == 0 {
		return position{}
	}
	return s.ends[block-1]
}

// Len returns the number of rows.
func (s *Spool) Len() int { return s.start(len(s.ends)).rows }

// Append copies the rows of a block to the end.
func (s *Spool) Append(b *Block) error {
	at := s.start(len(s.ends))
	s.ends = append(s.ends, position{at.rows + b.rows, at.bytes + int64(len(b.data))})
	if s.memory == nil {
		s.memory = map[int][]byte{}
		s.large = map[int]weak.Pointer[byte]{}
	}
	n := len(s.ends) - 1
	data := b.data
	switch {
	case len(data) > largeBytes:
		s.large[n] = weak.Make(&data[0])
		b.data = nil // readers share this buffer now, so it must not be reused for other rows
	case at.bytes < memoryBytes:
		s.memory[n] = slices.Clone(data)
		return nil
	}
	if err := s.write(data, at.bytes); err != nil {
		return fmt.Errorf("copy the rows to a temporary file: %w; TMPDIR can name another folder", err)
	}
	return nil
}

func (s *Spool) write(data []byte, at int64) (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp("", "focus-tasks-")
		if err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
	}
	_, err = s.file.WriteAt(data, at)
	return err
}

// Lasting reports whether the text of a row from [Spool.Row] stays valid. Nobody may change that text.
func Lasting(r rowfile.Row) bool { return len(r.Text) > largeBytes }

// Row returns a row, which is valid until the next call unless it is [Lasting].
func (s *Spool) Row(i int) (rowfile.Row, error) {
	if n := sort.Search(len(s.ends), func(n int) bool { return s.ends[n].rows > i }); n < len(s.ends) {
		data, err := s.block(n)
		if err != nil {
			return rowfile.Row{}, fmt.Errorf("read the temporary copy of the rows: %w", err)
		}
		for k, row := range (&Block{data: data}).Rows() {
			if s.start(n).rows+k == i {
				return row, nil
			}
		}
	}
	return rowfile.Row{}, fmt.Errorf("there is no row %d among %d", i, s.Len())
}

func (s *Spool) block(n int) ([]byte, error) {
	size := int(s.ends[n].bytes - s.start(n).bytes)
	if size > largeBytes {
		return s.largeBlock(n, size)
	}
	if data, ok := s.memory[n]; ok {
		return data, nil
	}
	if s.lastEnd != s.ends[n] {
		s.last = slices.Grow(s.last[:0], size)[:size]
		s.lastEnd = position{} // if the read fails, the cached block must not count as valid
		if _, err := s.file.ReadAt(s.last, s.start(n).bytes); err != nil {
			return nil, err
		}
		s.lastEnd = s.ends[n]
	}
	return s.last, nil
}

// largeBlock returns a large block. It reads the block from the file only if it is not in memory any more.
func (s *Spool) largeBlock(n, size int) ([]byte, error) {
	if first := s.large[n].Value(); first != nil {
		return unsafe.Slice(first, size), nil
	}
	data := make([]byte, size)
	if _, err := s.file.ReadAt(data, s.start(n).bytes); err != nil {
		return nil, err
	}
	s.large[n] = weak.Make(&data[0])
	return data, nil
}

// Close frees the temporary file.
func (s *Spool) Close() error {
	file := s.file
	s.file = nil
	if file == nil {
		return nil
	}
	return file.Close()
}
