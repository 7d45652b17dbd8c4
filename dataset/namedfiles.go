package dataset

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/apache/arrow/go/v17/arrow"

	"focus/internal/turn/picture"
)

// trackFiles prepares the stores of a run with a limit for deleting files.
func (w *Writer) trackFiles() error {
	if w.cfg.MaxBytes <= 0 {
		return nil
	}
	for _, store := range w.stores() {
		if err := store.Track(w.manifest.next()); err != nil {
			return err
		}
	}
	if len(w.storedBytes()) == 0 {
		return nil // the old rows name no file that could be deleted
	}
	for _, p := range w.manifest.Pairs() {
		w.inherited[p.Number] = true
	}
	return nil
}

// noteFile says that the open shards name a file of a store.
func (w *Writer) noteFile(store *picture.Store, sha256 string) {
	if w.cfg.MaxBytes <= 0 || w.openFiles[sha256] {
		return
	}
	w.openFiles[sha256] = true
	w.openFileBytes += store.Size(sha256)
}

// sealFiles writes the list of the pair that has just been closed, if the run has any picture or large value.
func (w *Writer) sealFiles(p Pair) error {
	hashes := slices.Sorted(maps.Keys(w.openFiles))
	clear(w.openFiles)
	w.openFileBytes = 0
	if len(w.storedBytes()) == 0 {
		return nil
	}
	return writeList(w.cfg, usesDir, p, hashes)
}

// recallFiles tells the stores which files a pair of an earlier process names. Call it for newer pairs first. It
// returns the bytes of the files that no newer pair names, or 0 if the stores know the pair already.
func (w *Writer) recallFiles(p Pair) (bytes int64, err error) {
	if !w.inherited[p.Number] {
		return 0, nil
	}
	hashes, ok := readList(w.cfg.Dir, usesDir, p)
	if !ok {
		// The pair was written without a limit or by an older release, or its list is damaged.
		hashes, err = w.filesInRows(p)
		if err != nil {
			return 0, fmt.Errorf("find the images of old shards: %w", err)
		}
		_ = writeList(w.cfg, usesDir, p, hashes) // it only saves the next process this work, and the disk may be full just now
	}
	delete(w.inherited, p.Number)
	for _, store := range w.stores() {
		bytes += store.UsedIn(p.Number, hashes)
	}
	return bytes, nil
}

// filesInRows reads a pair, and returns the hashes of the files that it names.
func (w *Writer) filesInRows(p Pair) ([]string, error) {
	run := &Run{Dir: w.cfg.Dir, Manifest: w.manifest, mem: w.cfg.mem}
	named := map[string]bool{}
	withReferences := func(rec arrow.Record) rowReader[Sample] { return run.storedSamples(&scan{rec: rec}) }
	var errs []error
	if p.Samples != nil {
		_, err := scanShard(run, tableSamples, *p.Samples, withReferences, func(_ int, s *Sample) error {
			for _, image := range s.AllPictures() {
				named[image.SHA256] = true
			}
			if s.Info.Task.Large == nil {
				return nil
			}
			_, err := s.Info.Task.parts().Join(func(sha256 string) ([]byte, error) {
				named[sha256] = true
				return nil, nil
			})
			return err
		})
		errs = append(errs, err)
	}
	if p.Nodes != nil {
		_, err := scanShard(run, tableNodes, *p.Nodes, readNodes, func(_ int, n *Node) error {
			for _, span := range n.Pictures {
				named[span.SHA256] = true
			}
			return nil
		})
		errs = append(errs, err)
	}
	// Nobody can read the rows of a damaged shard, so they need no files. But after an error of the disk, the shard may
	// be whole.
	if i := slices.IndexFunc(errs, isOfDisk); i >= 0 {
		return nil, errs[i]
	}
	return slices.Sorted(maps.Keys(named)), nil
}

// isOfDisk reports whether a file that exists could not be read.
func isOfDisk(err error) bool {
	return errors.As(err, new(*fs.PathError)) && !errors.Is(err, fs.ErrNotExist)
}
