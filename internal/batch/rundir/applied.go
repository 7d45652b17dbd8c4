package rundir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

const (
	appliedName = "applied.bin"
	markBytes   = 8
)

// Marks is a set of hashes that say which rewards have applied to which tasks. It is kept in the run from the first
// call of [Marks.Keep] on, so a run in which no reward gives None has no such file. The file is a list of
// little-endian 64-bit numbers.
type Marks struct {
	path   string
	all    map[int64]bool
	isKept bool
}

// OpenMarks reads the marks of the run in dir.
func OpenMarks(dir string) (*Marks, error) {
	m := &Marks{path: filepath.Join(dir, appliedName), all: map[int64]bool{}}
	stored, err := os.ReadFile(m.path)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read which rewards have applied: %w", err)
	}
	m.isKept = true
	whole := len(stored) - len(stored)%markBytes
	for mark := range slices.Chunk(stored[:whole], markBytes) {
		m.all[int64(binary.LittleEndian.Uint64(mark))] = true
	}
	if whole < len(stored) { // a crash has cut the last mark
		err = os.Truncate(m.path, int64(whole))
	}
	return m, err
}

// Has reports whether a mark was added.
func (m *Marks) Has(mark int64) bool { return m.all[mark] }

// Add adds a mark.
func (m *Marks) Add(mark int64) error {
	isNew := !m.all[mark]
	m.all[mark] = true
	if !isNew || !m.isKept {
		return nil
	}
	return m.store(mark)
}

// Keep stores all marks so far, and all later ones.
func (m *Marks) Keep() error {
	if m.isKept {
		return nil
	}
	m.isKept = true
	return m.store(slices.Sorted(maps.Keys(m.all))...)
}

func (m *Marks) store(marks ...int64) error {
	var data []byte
	for _, mark := range marks {
		data = binary.LittleEndian.AppendUint64(data, uint64(mark))
	}
	file, err := os.OpenFile(m.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}
