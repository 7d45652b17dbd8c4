package dataset

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/apache/arrow/go/v17/arrow/memory"

	"focus/internal/fault/notice"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// Config says where and how a run is written.
type Config struct {
	// Dir is the directory of the run. It is required, and is created if it does not exist.
	Dir string
	// Metadata is written to every file. Its RunID is required.
	Metadata Metadata
	// BatchBytes and BatchRows limit a record batch. Default 4 MiB and 1,024. A
	// larger row is a batch of its own. Smaller batches suit readers with little
	// memory.
	BatchBytes int
	BatchRows  int
	// ShardBytes is the size at which a shard is closed, after the current
	// group. Default 256 MiB.
	ShardBytes int
	// Compression of new shards. It may change when a run is resumed. Default: none.
	Compression Compression
	// LargeColumns says whether each row repeats the large values of its task. It cannot change once the run has a
	// shard. Default: a new run stores them once, and a resumed one keeps its way.
	LargeColumns LargeColumns
	// MaxBytes limits the closed shards together with the run's pictures and large values: the oldest
	// shards are deleted, with the files that only they name, but never the newest. Default 0, no limit.
	MaxBytes int64
	// ForgetTrees keeps the memory of an endless run flat. The writer then knows only the
	// trees of its open shards, so the caller must never give it a tree twice. It does not need
	// its old shards either, and takes those that somebody has deleted out of the manifest.
	ForgetTrees bool
	// Counts returns what the caller counted in the groups that it wrote so far, as
	// JSON. The manifest has it together with the shards of these groups. Default
	// nil.
	Counts func() (json.RawMessage, error)
	// FS is the file system. Default: that of the operating system.
	FS FS
	// Notice gets warnings about missing shards and about MaxBytes. Default: nobody does.
	Notice io.Writer
	// Warnings is the channel of a job, which then gets the warnings in place of Notice. It is nil outside a job.
	Warnings *notice.Channel
	// Pictures is set by a job whose rollouts keep their pictures in the run's folder, so that MaxBytes deletes
	// none of these. Other callers leave it nil.
	Pictures *picture.Store

	mem memory.Allocator
}

// format returns the format of the files.
func (c Config) format() int { return c.LargeColumns.Format() }

func (c Config) withDefaults() Config {
	if c.BatchBytes == 0 {
		c.BatchBytes = 4 << 20
	}
	if c.BatchRows == 0 {
		c.BatchRows = 1024
	}
	if c.ShardBytes == 0 {
		c.ShardBytes = 256 << 20
	}
	if c.FS == nil {
		c.FS = osFS{}
	}
	if c.mem == nil {
		c.mem = recycled
	}
	return c
}

// Validate reports all invalid fields.
func (c Config) Validate() error {
	errs := []error{c.Metadata.validate(), c.Compression.Validate(), c.LargeColumns.Validate()}
	if c.Dir == "" {
		errs = append(errs, errors.New("dir is empty"))
	}
	if c.BatchBytes < 0 || c.BatchRows < 0 || c.ShardBytes < 0 {
		errs = append(errs, errors.New("batch bytes, batch rows and shard bytes must be at least 0"))
	}
	return errors.Join(errs...)
}

// Writer writes a run. Use it from one goroutine. After an error that is not a
// [RefusedError], every call returns that error. Use [Resume] to continue the
// run.
type Writer struct {
	cfg            Config
	manifest       Manifest
	samples, nodes *shardFile
	// trees has all trees that were written. A tree that is written again could
	// be trained twice.
	trees map[rollout.TreeID]bool
	// unplayed, seconds and outcomes belong to the open shards.
	unplayed unplayedTrees
	seconds  secondsOfTrees
	outcomes map[rollout.TreeID]json.RawMessage
	pictures *picture.Store
	columns  *picture.Store
	err      error
	// receipts has those of the shards that this writer has closed, by name.
	receipts map[string]receipt
	warnings *notice.Channel
	// entries has the JSON of each shard in the manifest, by its name.
	entries map[string][]byte
	// lookedForMissing is when the writer last looked for shards that somebody has deleted.
	lookedForMissing time.Time
	// sealedBytes is the size of the shards that this writer has closed.
	sealedBytes int64

	// The fields below serve MaxBytes. pairBytes has the size of each pair with its notes.
	pairBytes map[int]int64
	// keptBytes is the size of the run before the last commit deleted anything.
	keptBytes int64
	// inherited has the pairs of earlier processes whose files the stores do not know yet.
	inherited map[int]bool
	// openTrees has the trees of the open shards.
	openTrees map[string]bool
	// openFiles has the hashes of the files that the open shards name, and openFileBytes is their size.
	openFiles     map[string]bool
	openFileBytes int64
}

// errClosed is returned after Close or Abort.
var errClosed = errors.New("the dataset writer is closed")

// Write checks the rows of one group and then writes them all, or none. It
// stores their pictures and large values first, and closes full shards. After a [RefusedError], the writer can write other
// groups.
func (w *Writer) Write(r Rows) error {
	if err := w.usable(); err != nil {
		return err
	}
	encoder := infoEncoder{cuts: w.cfg.LargeColumns != largeRepeated}
	infos, err := w.admit(r, &encoder)
	if err != nil {
		return err
	}
	if err := w.storeValues(encoder.values); err != nil {
		w.err = err
		return err
	}
	for _, p := range r.Pictures() {
		if err := w.pictures.Put(p); err != nil {
			w.err = err
			return err
		}
		w.noteFile(w.pictures, p.SHA256)
	}
	if err := w.append(r, infos); err != nil {
		w.err = err
		return err
	}
	for _, n := range r.Nodes {
		w.trees[n.Tree] = true
		w.openTrees[string(n.Tree)] = true
	}
	maps.Copy(w.unplayed, r.unplayed)
	if len(r.Seconds) > 0 && len(r.Nodes) > 0 {
		w.seconds[r.Nodes[0].Tree] = r.Seconds
	}
	if r.Outcome != nil && len(r.Nodes) > 0 {
		w.outcomes[r.Nodes[0].Tree] = r.Outcome
	}
	// Pictures leave with their shards, so a pair of small rows must not name a large part of the limit.
	if int64(w.size())+w.openFileBytes < int64(w.cfg.ShardBytes) {
		return nil
	}
	return w.Seal()
}

// Trees returns the trees that were written, also before [Resume].
func (w *Writer) Trees() map[rollout.TreeID]bool { return maps.Clone(w.trees) }

// Counts returns the field of that name in the manifest, also from before [Resume].
func (w *Writer) Counts() json.RawMessage { return slices.Clone(w.manifest.Counts) }

func (w *Writer) append(r Rows, infos []infoJSON) error {
	if err := w.open(&w.samples, tableSamples, len(r.Samples)); err != nil {
		return err
	}
	if err := w.open(&w.nodes, tableNodes, len(r.Nodes)); err != nil {
		return err
	}
	for i, s := range r.Samples {
		if err := w.samples.addSample(s, infos[i]); err != nil {
			return err
		}
		if !w.cfg.ForgetTrees { // an endless run must keep nothing for each row
			w.samples.receipt.prefixes = append(w.samples.receipt.prefixes, r.prefixes[s])
		}
	}
	for _, n := range r.Nodes {
		if err := w.nodes.addNode(n); err != nil {
			return err
		}
	}
	return nil
}

// open creates a shard file if there are rows for it.
func (w *Writer) open(at **shardFile, t table, rows int) error {
	if *at != nil || rows == 0 {
		return nil
	}
	s, err := createShard(w.cfg, t, w.manifest.next())
	if err != nil {
		return err
	}
	*at = s
	return nil
}

func (w *Writer) opened() []*shardFile {
	var out []*shardFile
	for _, s := range []*shardFile{w.samples, w.nodes} {
		if s != nil {
			out = append(out, s)
		}
	}
	return out
}

func (w *Writer) size() int {
	n := 0
	for _, s := range w.opened() {
		n = max(n, s.size())
	}
	return n
}

// Seal makes all rows so far durable and lists them in the manifest.
func (w *Writer) Seal() error {
	if err := w.usable(); err != nil {
		return err
	}
	w.err = w.seal()
	return w.err
}

// usable returns the reason why w can write nothing, or nil.
func (w *Writer) usable() error {
	if w.trees == nil {
		return errors.New("dataset.Writer: make it with dataset.Create")
	}
	return w.err
}

func (w *Writer) seal() error {
	open := w.opened()
	if len(open) == 0 {
		return nil
	}
	for _, s := range open {
		if err := s.finish(); err != nil {
			return err
		}
	}
	if err := writeNotes(w, unplayedDir, w.unplayed); err != nil {
		return err
	}
	if err := writeNotes(w, secondsDir, w.seconds); err != nil {
		return err
	}
	var shards []Shard
	for _, s := range open {
		if err := s.publish(); err != nil {
			return err
		}
		shards = append(shards, s.shard)
		w.receipts[s.shard.Name] = s.receipt
		w.sealedBytes += s.shard.Bytes
	}
	pair := Manifest{Shards: shards}.Pairs()[0]
	if err := errors.Join(w.sealFiles(pair), w.sealTrees(pair), w.sealOutcomes(pair)); err != nil {
		return err
	}
	dir := filepath.Join(w.cfg.Dir, shardsDir)
	if err := w.cfg.FS.SyncDir(dir); err != nil {
		return fmt.Errorf("sync directory %s: %w", dir, err)
	}
	if w.cfg.Counts != nil {
		counts, err := w.cfg.Counts()
		if err != nil {
			return fmt.Errorf("describe %s: %w", shards[0].Name, err)
		}
		w.manifest.Counts = counts
	}
	for _, s := range open {
		s.release()
	}
	w.samples, w.nodes = nil, nil
	w.manifest.Shards = append(w.manifest.Shards, shards...)
	if w.cfg.ForgetTrees {
		w.trees = map[rollout.TreeID]bool{}
	}
	return w.commit()
}

// Close calls Seal and marks the run as complete.
func (w *Writer) Close() error { return w.close(StateComplete) }

// CloseEarly calls Seal and marks the run as stopped early.
func (w *Writer) CloseEarly() error { return w.close(StateStoppedEarly) }

func (w *Writer) close(s State) error {
	if err := w.Seal(); err != nil {
		return err
	}
	w.manifest.State = s
	w.err = w.writeManifest()
	if w.err != nil {
		return w.err
	}
	w.err = errClosed
	return nil
}

// Abort drops the rows that are not sealed. The files in the manifest stay
// complete. You may call it after any error, and after Close.
func (w *Writer) Abort() error {
	var errs []error
	for _, s := range w.opened() {
		errs = append(errs, s.discard())
	}
	w.samples, w.nodes = nil, nil
	if w.err == nil {
		w.err = errClosed
	}
	return errors.Join(errs...)
}
