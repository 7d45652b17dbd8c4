package dataset

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"focus/rollout"
)

// These folders of a run have a JSON file with extra information for each pair of shards. The files serve reports or save work:
// they are not in the manifest or the digest, and a run is whole without them.
const (
	// unplayedDir has the rollouts that failed before their first turn. Such a rollout has no row, and nodes do not
	// name their task.
	unplayedDir = "unplayed"
	// secondsDir has the measured times of rollouts, from [Rows].Seconds. They are kept out of the rows, where they
	// would make equal runs differ.
	secondsDir = "seconds"
	// usesDir has a [pairList] of the pictures and large values that the rows name, in a run with [Config].MaxBytes.
	usesDir = "uses"
	// treesDir has a [pairList] of the trees, unless the run has [Config].ForgetTrees.
	treesDir = "trees"
	// outcomesDir has a [pairList] of the trees with their [Rows].Outcome, if they have any.
	outcomesDir = "outcomes"
)

var notesDirs = [...]string{unplayedDir, secondsDir, usesDir, treesDir, outcomesDir}

// secondsOfTrees has [Rows].Seconds of each tree.
type secondsOfTrees map[rollout.TreeID]map[int32]rollout.Seconds

func notesFile(run, folder string, pair int) string {
	return filepath.Join(run, folder, fmt.Sprintf("%06d.json", pair))
}

// writeNotes writes the extra information about the trees in the open shards to a folder, if there is any, and clears
// the map.
func writeNotes[T any](w *Writer, folder string, notes map[rollout.TreeID]T) error {
	if len(notes) == 0 {
		return nil
	}
	text, err := marshal(notes)
	if err != nil {
		return err
	}
	clear(notes)
	return writeNotesFile(w.cfg, folder, w.manifest.next(), text)
}

func writeNotesFile(cfg Config, folder string, pair int, text []byte) error {
	dir := filepath.Join(cfg.Dir, folder)
	if err := cfg.FS.MkdirAll(dir); err != nil {
		return fmt.Errorf("make directory %s: %w", dir, err)
	}
	return replaceFile(cfg.FS, notesFile(cfg.Dir, folder, pair), text)
}

// readNotes returns the extra information in a folder about the trees of a pair of shards, or nil if it cannot be read.
func readNotes[T any](r *Run, folder string, pair int) map[rollout.TreeID]T {
	text, err := os.ReadFile(notesFile(r.Dir, folder, pair))
	if err != nil {
		return nil
	}
	var notes map[rollout.TreeID]T
	if err := json.Unmarshal(text, &notes); err != nil {
		return nil
	}
	return notes
}
