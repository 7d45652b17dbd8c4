// Package hashsort sorts more SHA-256 hashes than should be in memory.
//
// Hashes are spread evenly, so they are put into 256 buckets by their first byte. The buckets grow in a
// temporary file, and one at a time is sorted. If the file cannot be written, they grow in memory.
package hashsort

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
)

// Hash is a SHA-256.
type Hash = [sha256.Size]byte

// blockBytes is how much of a bucket is moved to the file at once.
const blockBytes = 256 * sha256.Size

// Sorter collects hashes. The zero Sorter is empty. Use it from one goroutine, and close it.
type Sorter struct {
	buckets [256]bucket
	file    *os.File
	size    int64
}

type bucket struct {
	// blocks has the offsets of the bucket's blocks in the temporary file, and rest has the hashes that are still in
	// memory.
	blocks []int64
	rest   []byte
}

// Add adds a hash. It keeps duplicates.
func (s *Sorter) Add(h Hash) {
	b := &s.buckets[h[0]]
	b.rest = append(b.rest, h[:]...)
	if len(b.rest) != blockBytes {
		return
	}
	if err := s.write(b.rest); err != nil {
		return // the bucket grows past the size of a block, and so stays in memory from here on
	}
	b.blocks = append(b.blocks, s.size)
	b.rest = b.rest[:0]
	s.size += blockBytes
}

func (s *Sorter) write(block []byte) (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp("", "focus-hashes-")
		if err != nil {
			return err
		}
		// Unlink the open file, so that it does not stay behind if the process is killed.
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
	}
	_, err = s.file.WriteAt(block, s.size)
	return err
}

// Ascending calls visit with all hashes, from the smallest to the largest.
func (s *Sorter) Ascending(visit func(Hash)) error {
	var hashes []Hash
	block := make([]byte, blockBytes)
	for _, b := range &s.buckets {
		hashes = appendHashes(hashes[:0], b.rest)
		for _, at := range b.blocks {
			if _, err := s.file.ReadAt(block, at); err != nil {
				return fmt.Errorf("sort hashes: %w", err)
			}
			hashes = appendHashes(hashes, block)
		}
		slices.SortFunc(hashes, func(a, b Hash) int { return bytes.Compare(a[:], b[:]) })
		for _, h := range hashes {
			visit(h)
		}
	}
	return nil
}

func appendHashes(to []Hash, block []byte) []Hash {
	for h := range slices.Chunk(block, sha256.Size) {
		to = append(to, Hash(h))
	}
	return to
}

// Close frees the temporary file.
func (s *Sorter) Close() {
	if s.file != nil {
		_ = s.file.Close() // nobody reads the file again, so an error does not matter
	}
}
