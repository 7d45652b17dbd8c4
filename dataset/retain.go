package dataset

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"focus/internal/fault/notice"
	"focus/internal/turn/picture"
)

// ErrDeleted says that a shard has left the run since the manifest was read; see [Manifest].Deleted.
var ErrDeleted = errors.New("it was deleted, by hand or to stay below output.max_mib")

// manifestEntryBytes is more than the entries of a pair take in the manifest.
const manifestEntryBytes = 512

// commit writes the manifest without the oldest shards that exceed [Config].MaxBytes, and then deletes these and the
// files that only they name. After a crash between the two steps, [Resume] deletes them.
func (w *Writer) commit() error {
	if err := w.dropMissing(); err != nil {
		return err
	}
	for _, store := range w.stores() {
		store.Begin(w.manifest.next())
	}
	oldest, isOver, err := w.oldestToKeep()
	if err != nil {
		return err
	}
	if !isOver {
		return w.writeManifest()
	}
	old := w.drop(func(pair int) bool { return pair < oldest })
	if err := w.writeManifest(); err != nil {
		return err
	}
	if err := w.deleteShards(old); err != nil {
		return err
	}
	for _, store := range w.stores() {
		if err := store.DeleteBefore(oldest, w.cfg.FS.Remove); err != nil {
			return err
		}
	}
	return nil
}

// stores returns the stores of the files that rows name. Their periods are the numbers of the pairs.
func (w *Writer) stores() []*picture.Store { return []*picture.Store{w.pictures, w.columns} }

// oldestToKeep returns the number of the oldest pair that fits into [Config].MaxBytes. isOver says that something must
// be deleted. The newest pair always stays, even if it alone is above the limit.
func (w *Writer) oldestToKeep() (oldest int, isOver bool, err error) {
	if w.cfg.MaxBytes <= 0 {
		return 0, false, nil
	}
	pairs := w.manifest.Pairs()
	size := int64(0)
	for _, p := range pairs {
		size += w.bytesWithNotes(p)
	}
	for _, bytes := range w.storedBytes() {
		size += bytes
	}
	w.keptBytes = size
	if size <= w.cfg.MaxBytes {
		return 0, false, nil
	}
	w.pictures.NoteReaders()
	stored := w.storedBytes()
	oldest = w.manifest.next()
	size = stored[oldest]
	for i, p := range slices.Backward(pairs) {
		named, err := w.recallFiles(p)
		if err != nil {
			return 0, false, err
		}
		size += w.bytesWithNotes(p) + named
		for period := p.Number; period < oldest; period++ { // the pairs between may have been deleted by hand
			size += stored[period]
		}
		if size > w.cfg.MaxBytes && i < len(pairs)-1 {
			break
		}
		oldest = p.Number
		w.warnIfFarOver(size)
	}
	return oldest, true, nil
}

// warnIfFarOver warns if what must stay takes so much that the limit is missed. A job gives the writer about two thirds
// of output.max_mib.
func (w *Writer) warnIfFarOver(size int64) {
	if size > w.cfg.MaxBytes/2*3 {
		w.warnings.Warn(notice.SizeLimit, fmt.Sprintf("%s is above output.max_mib: its newest shards and the images that are still in use take %d MiB. Raise the limit", w.cfg.Dir, size>>20))
	}
}

// storedBytes returns the bytes of pictures and large values, by the number of the pair that was open at their last
// use.
func (w *Writer) storedBytes() map[int]int64 {
	all := map[int]int64{}
	for _, store := range w.stores() {
		for period, bytes := range store.Sizes() {
			all[period] += bytes
		}
	}
	return all
}

// bytesWithNotes returns the bytes that a pair counts against [Config].MaxBytes. Its notes count too, because for short
// rollouts they can be as large as the compressed rows.
func (w *Writer) bytesWithNotes(p Pair) int64 {
	if size, ok := w.pairBytes[p.Number]; ok {
		return size
	}
	size := p.Bytes() + manifestEntryBytes
	for _, folder := range notesDirs {
		if notes, err := os.Stat(notesFile(w.cfg.Dir, folder, p.Number)); err == nil { // each is optional
			size += notes.Size()
		}
	}
	w.pairBytes[p.Number] = size
	return size
}

// drop takes whole pairs out of the manifest, and returns their shards.
func (w *Writer) drop(leaves func(pair int) bool) (dropped []Shard) {
	w.manifest.Shards = slices.DeleteFunc(w.manifest.Shards, func(s Shard) bool {
		_, number, _ := s.parse()
		if !leaves(number) {
			return false
		}
		dropped = append(dropped, s)
		delete(w.receipts, s.Name)
		delete(w.entries, s.Name)
		delete(w.pairBytes, number)
		delete(w.inherited, number)
		return true
	})
	w.manifest.Deleted += len(dropped)
	return dropped
}

// deleteShards deletes shards that the manifest no longer lists, with their notes.
func (w *Writer) deleteShards(shards []Shard) error {
	for _, s := range shards {
		_, number, _ := s.parse()
		var paths []string
		for _, folder := range notesDirs {
			paths = append(paths, notesFile(w.cfg.Dir, folder, number))
		}
		// The shard goes last, because after a crash it leads [Resume] to the notes.
		paths = append(paths, filepath.Join(w.cfg.Dir, filepath.FromSlash(s.Name)))
		for _, path := range paths {
			if err := w.cfg.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("delete an old shard: %w", err)
			}
		}
	}
	return nil
}

// A writer with more than quickListing shards looks for missing ones at most once in missingEvery.
const (
	quickListing = 256
	missingEvery = time.Minute
)

// dropMissing takes the pairs of which somebody has deleted a shard out of the manifest of an endless run, so that
// every reader can read the rest. The newest pair stays listed until there is a newer one, because it keeps its number
// from being used again.
func (w *Writer) dropMissing() error {
	if !w.cfg.ForgetTrees {
		return nil
	}
	if len(w.manifest.Shards) > quickListing && time.Since(w.lookedForMissing) < missingEvery {
		return nil
	}
	w.lookedForMissing = time.Now()
	missing, err := w.missingPairs()
	if err != nil {
		return err
	}
	delete(missing, w.manifest.next()-1)
	if len(missing) == 0 {
		return nil
	}
	first := missing[slices.Min(slices.Collect(maps.Keys(missing)))]
	dropped := w.drop(func(pair int) bool { return missing[pair] != "" })
	w.warnings.Warn(notice.ShardsMissing, fmt.Sprintf("%s is missing in %s, so the run goes on without %d of its shards. The training does not need them", first, w.cfg.Dir, len(dropped)))
	if w.cfg.MaxBytes <= 0 {
		return nil // without a limit, the writer deletes nothing that it has committed
	}
	return w.deleteShards(dropped)
}

// missingPairs returns the name of a missing shard for each pair in the manifest that has one.
func (w *Writer) missingPairs() (map[int]string, error) {
	names, err := list(filepath.Join(w.cfg.Dir, shardsDir))
	if err != nil {
		return nil, err
	}
	missing := map[int]string{}
	for _, s := range w.manifest.Shards {
		if _, found := slices.BinarySearch(names, filepath.Base(s.Name)); found {
			continue
		}
		// The listing of a network file system can lag behind.
		if _, err := os.Lstat(filepath.Join(w.cfg.Dir, filepath.FromSlash(s.Name))); errors.Is(err, fs.ErrNotExist) {
			_, number, _ := s.parse()
			missing[number] = cmp.Or(missing[number], s.Name)
		}
	}
	return missing, nil
}

// deletedFrom reports whether the writer of the run in dir has taken the shard out of the manifest.
func (s Shard) deletedFrom(dir string) bool {
	m, err := readManifest(dir)
	return err == nil && m.mayHaveDeleted(s.Name) && !slices.ContainsFunc(m.Shards, func(listed Shard) bool { return listed.Name == s.Name })
}

// lostFileWith reports whether err is about a file that the writer has deleted together with the shard. A reader can
// still have the shard open then.
func (s Shard) lostFileWith(dir string, err error) bool {
	return errors.Is(err, fs.ErrNotExist) && s.deletedFrom(dir)
}

// hasLostShards reports whether the writer has taken shards out of the manifest since r was read.
func (r *Run) hasLostShards() bool {
	now, err := readManifest(r.Dir)
	return err == nil && now.Deleted > r.Manifest.Deleted
}

// mayHaveDeleted reports whether a file that the manifest does not list can be one of its deleted shards.
func (m Manifest) mayHaveDeleted(name string) bool {
	_, number, ok := Shard{Name: name}.parse()
	return ok && m.Deleted > 0 && number < m.next()-1
}

// listed returns the set of the names of the shards.
func (m Manifest) listed() map[string]bool {
	names := make(map[string]bool, len(m.Shards))
	for _, s := range m.Shards {
		names[s.Name] = true
	}
	return names
}

// Added returns about how many bytes this process has added to the run, with pictures and large values. It includes
// what was deleted since.
func (w *Writer) Added() int64 {
	added := w.sealedBytes
	for _, s := range w.opened() {
		added += int64(s.size())
	}
	for _, store := range w.stores() {
		added += store.Written()
	}
	return added
}

// Room returns how many bytes the run could still grow, at its last closed shard, before [Config].MaxBytes deletes
// old ones. Without that limit it is [math.MaxInt64].
func (w *Writer) Room() int64 {
	if w.cfg.MaxBytes <= 0 {
		return math.MaxInt64
	}
	return max(0, w.cfg.MaxBytes-w.keptBytes)
}
