package dataset

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// Create starts a run in a new or empty directory. If the directory has a run,
// it returns [ErrHoldsRun].
func Create(cfg Config) (*Writer, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("create run: %w", err)
	}
	cfg = cfg.withDefaults()
	shards := filepath.Join(cfg.Dir, shardsDir)
	names, err := list(shards)
	if err != nil {
		return nil, err
	}
	_, err = os.Lstat(filepath.Join(cfg.Dir, ManifestName))
	if err == nil || len(committedNames(names)) > 0 {
		return nil, fmt.Errorf("create run in %s: %w", cfg.Dir, ErrHoldsRun)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("create run in %s: %w", cfg.Dir, err)
	}
	if err := cfg.FS.MkdirAll(shards); err != nil {
		return nil, fmt.Errorf("make directory %s: %w", shards, err)
	}
	for _, dir := range []string{filepath.Dir(filepath.Clean(cfg.Dir)), cfg.Dir} {
		if err := cfg.FS.SyncDir(dir); err != nil {
			return nil, fmt.Errorf("sync directory %s: %w", dir, err)
		}
	}
	return start(cfg, Manifest{Shards: []Shard{}}, map[rollout.TreeID]bool{})
}

// Resume continues a run that was stopped or whose process died. It deletes the files that are
// not in the manifest, so their rows must be written again.
//
// It returns [ErrDamaged] if a shard is missing or has the wrong size. It reads only the nodes
// of shards that lack their list of trees, and [Verify] checks the rest. With [Config].ForgetTrees it reads
// no rows, and goes on without shards that are missing.
func Resume(cfg Config) (*Writer, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("resume run: %w", err)
	}
	cfg = cfg.withDefaults()
	m, err := readManifest(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("resume run: %w", err)
	}
	if m.RunID != cfg.Metadata.RunID {
		return nil, fmt.Errorf("resume run in %s: it is run %s, not %s", cfg.Dir, m.RunID, cfg.Metadata.RunID)
	}
	cfg.LargeColumns = cmp.Or(cfg.LargeColumns, m.LargeColumns())
	changed := cfg.LargeColumns.checkResumed(m)
	if changed != nil && len(m.Shards) > 0 {
		return nil, fmt.Errorf("resume run in %s: %w", cfg.Dir, changed)
	}
	if m.Format < repeatingFormat && len(m.Shards) > 0 {
		return nil, fmt.Errorf("resume run in %s: it has format %d, and this focus writes %d: use another directory", cfg.Dir, m.Format, FormatVersion)
	}
	trees := map[rollout.TreeID]bool{}
	if cfg.ForgetTrees {
		// Whoever deletes all old shards may delete their folder too.
		err = cfg.FS.MkdirAll(filepath.Join(cfg.Dir, shardsDir))
	} else {
		trees, err = committedTrees(cfg, m)
	}
	if err == nil {
		err = checkNewestShard(cfg, m)
	}
	if err != nil {
		return nil, fmt.Errorf("resume run: %w", err)
	}
	return start(cfg, m, trees)
}

// start deletes uncommitted files and writes the manifest. old is that of the run so far.
func start(cfg Config, old Manifest, trees map[rollout.TreeID]bool) (*Writer, error) {
	w := &Writer{
		cfg: cfg, trees: trees, unplayed: unplayedTrees{}, seconds: secondsOfTrees{}, receipts: map[string]receipt{},
		pictures: cmp.Or(cfg.Pictures, picture.NewStore(cfg.Dir)), columns: picture.NewColumnStore(cfg.Dir), warnings: cfg.Warnings.Or(cfg.Notice),
		pairBytes: map[int]int64{}, inherited: map[int]bool{}, openFiles: map[string]bool{}, openTrees: map[string]bool{},
		outcomes: map[rollout.TreeID]json.RawMessage{}, entries: map[string][]byte{},
	}
	w.manifest = Manifest{Format: cfg.format(), RunID: cfg.Metadata.RunID, State: StateOpen, Shards: old.Shards, Deleted: old.Deleted, Counts: old.Counts}
	if err := w.sweep(); err != nil {
		return nil, err
	}
	for _, folder := range []string{picture.Folder, picture.ColumnFolder} {
		if err := sweepPictures(cfg, folder); err != nil {
			return nil, err
		}
	}
	if err := w.trackFiles(); err != nil {
		return nil, err
	}
	if err := w.commit(); err != nil {
		return nil, err
	}
	return w, nil
}

// sweep deletes temporary and uncommitted files of this package. It leaves all
// other files.
func (w *Writer) sweep() error {
	cfg := w.cfg
	dir := filepath.Join(cfg.Dir, shardsDir)
	names, err := list(dir)
	if err != nil {
		return err
	}
	listed := w.manifest.listed()
	var garbage []string
	var deleted []Shard
	for _, name := range committedNames(names) {
		switch path := shardsDir + "/" + name; {
		case listed[path]:
		case w.manifest.mayHaveDeleted(path):
			deleted = append(deleted, Shard{Name: path})
		default:
			garbage = append(garbage, name)
		}
	}
	for _, name := range names {
		if strings.HasSuffix(name, tmpSuffix) {
			garbage = append(garbage, name)
		}
	}
	for _, name := range garbage {
		if err := cfg.FS.Remove(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("delete uncommitted %s: %w", filepath.Join(dir, name), err)
		}
	}
	err = cfg.FS.Remove(filepath.Join(cfg.Dir, ManifestName+tmpSuffix))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("delete %s: %w", filepath.Join(cfg.Dir, ManifestName+tmpSuffix), err)
	}
	if cfg.MaxBytes <= 0 {
		return nil // such a shard can be one that somebody has brought back from an archive
	}
	return w.deleteShards(deleted)
}

// tempPicture matches the name of a picture that a killed process has not finished: a dot, its hash and a number.
// In runs up to release 0.8.0, the name is tmp- and a number.
var tempPicture = regexp.MustCompile(`^(\.[0-9a-f]{64}|tmp-)[0-9]+$`)

// sweepPictures deletes unfinished pictures or large values. Whole ones stay also without a row, because the log of replies can name them.
func sweepPictures(cfg Config, folder string) error {
	dir := filepath.Join(cfg.Dir, folder)
	names, err := list(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !tempPicture.MatchString(name) {
			continue
		}
		// A process whose run was just taken over may have finished the file meanwhile.
		if err := cfg.FS.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("delete an unfinished picture: %w", err)
		}
	}
	return nil
}

// committedNames returns the names that belong to shards.
func committedNames(names []string) []string {
	var out []string
	for _, name := range names {
		if shardName.MatchString(shardsDir + "/" + name) {
			out = append(out, name)
		}
	}
	return out
}

// list returns the names in a directory, or none if it does not exist.
func list(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	var out []string
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return out, nil
}
