package dataset

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// ErrDeleted says that the job has deleted a shard since the manifest was read; see [Config].MaxBytes.
var ErrDeleted = errors.New("the job has deleted it to stay below output.max_mib")

// commit writes the manifest without the oldest shards that exceed [Config].MaxBytes, and then deletes
// these. After a crash between the two steps, [Resume] deletes them.
func (w *Writer) commit() error {
	m := &w.manifest
	size := int64(0)
	for _, s := range m.Shards {
		size += w.bytesWithNotes(s)
	}
	var old []string
	deletedPair := -1
	for w.cfg.MaxBytes > 0 && len(m.Shards) > 0 {
		s := m.Shards[0]
		_, number, _ := s.parse()
		// The samples and the nodes of a tree are in two shards with one number, which go together. The newest pair of
		// shards always stays, even if it alone is above the limit.
		startsPair := number != deletedPair
		newest := number == m.next()-1
		if startsPair && (size <= w.cfg.MaxBytes || newest) {
			break
		}
		old = append(old, filepath.Join(w.cfg.Dir, filepath.FromSlash(s.Name)))
		old = append(old, notesFile(w.cfg.Dir, unplayedDir, number), notesFile(w.cfg.Dir, secondsDir, number))
		m.Shards = m.Shards[1:]
		delete(w.receipts, s.Name)
		m.Deleted++
		size -= w.bytesWithNotes(s)
		deletedPair = number
	}
	if err := m.write(w.cfg.FS, w.cfg.Dir); err != nil {
		return err
	}
	for _, path := range old {
		if err := w.cfg.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("delete an old shard: %w", err)
		}
	}
	return nil
}

// bytesWithNotes returns the bytes that a shard counts against [Config].MaxBytes. The file of measured times counts
// with the shard of nodes, because for short rollouts it can be as large as their compressed rows.
func (w *Writer) bytesWithNotes(s Shard) int64 {
	t, number, _ := s.parse()
	if w.cfg.MaxBytes <= 0 || t != tableNodes {
		return s.Bytes
	}
	notes, err := os.Stat(notesFile(w.cfg.Dir, secondsDir, number))
	if err != nil {
		return s.Bytes // the file of measured times is optional
	}
	return s.Bytes + notes.Size()
}

// deletedFrom reports whether the writer of the run in dir has deleted the shard.
func (s Shard) deletedFrom(dir string) bool {
	m, err := readManifest(dir)
	_, number, _ := s.parse()
	return err == nil && m.Deleted > 0 && len(m.Shards) > 0 && number < m.Pairs()[0].Number
}
