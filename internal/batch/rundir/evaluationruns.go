package rundir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"focus/dataset"
	"focus/internal/turn/picture"
)

// evaluationsFolder has a run for each evaluation of a training, under its number.
const evaluationsFolder = "evaluations"

// EvaluationRuns makes and deletes the folders of a training's evaluations. It is safe for concurrent use.
type EvaluationRuns struct {
	mu      sync.Mutex
	playing map[string]bool
}

// With calls play with the absolute path of a new folder in the run in dir. After an error, it deletes that run.
// Otherwise it deletes the oldest evaluations that exceed their part of the limit, but never the new one.
func (e *EvaluationRuns) With(dir string, limit SizeLimit, play func(folder string) error) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	folder, err := e.begin(dir)
	if err != nil {
		return fmt.Errorf("make a folder for the evaluation: %w", err)
	}
	err = play(folder)
	e.mu.Lock()
	defer e.mu.Unlock()
	defer delete(e.playing, folder)
	if err != nil {
		return errors.Join(err, deleteEvaluation(folder))
	}
	if limit == 0 {
		return nil
	}
	return e.deleteBeyond(dir, int64(limit/32))
}

func (e *EvaluationRuns) begin(dir string) (string, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	entries, err := os.ReadDir(filepath.Join(dir, evaluationsFolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	last := 0
	for _, entry := range entries {
		if number, err := strconv.Atoi(entry.Name()); err == nil {
			last = max(last, number)
		}
	}
	folder := filepath.Join(dir, evaluationsFolder, fmt.Sprintf("%06d", last+1))
	if e.playing == nil {
		e.playing = map[string]bool{}
	}
	e.playing[folder] = true
	return folder, os.MkdirAll(folder, 0o755)
}

// deleteBeyond keeps the newest evaluations that fit into room bytes, and those that are playing. A folder of the
// user stays too.
func (e *EvaluationRuns) deleteBeyond(dir string, room int64) error {
	names, err := fs.Glob(os.DirFS(dir), evaluationsFolder+"/[0-9][0-9][0-9][0-9][0-9][0-9]")
	for _, name := range slices.Backward(names) {
		folder := filepath.Join(dir, name)
		if isRun(folder) != nil {
			continue
		}
		room -= bytesIn(folder)
		if room < 0 && !e.playing[folder] {
			err = errors.Join(err, deleteEvaluation(folder))
		}
	}
	return err
}

// filesOfEvaluation adds the files that a new run in the same folder would take over or delete.
var filesOfEvaluation = slices.Concat([]string{
	lockName, UnreproducedName, dataset.ManifestName + ".tmp", "shards/*-??????.arrows.tmp", claimPrefix + "*/*",
}, filesOfRun)

// deleteEvaluation leaves the files of the user, such as an export, and the folders that have them.
func deleteEvaluation(folder string) error {
	if err := deleteMatches(nil, folder, filesOfEvaluation); err != nil {
		return err
	}
	claims, _ := fs.Glob(os.DirFS(folder), claimPrefix+"*") // only a malformed pattern fails
	ofSources, err := fs.Glob(os.DirFS(folder), SessionsName+"/[0-9]*")
	for _, name := range slices.Concat(ofSources, claims, []string{SessionsName, "shards", "unplayed", "seconds", "trees", RepliesName, picture.Folder, picture.ColumnFolder, "."}) {
		path := filepath.Join(folder, name)
		if entries, unread := os.ReadDir(path); unread == nil && len(entries) == 0 {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// bytesIn counts only the files of focus. It skips one that it cannot see, because a running evaluation may just
// have renamed it.
func bytesIn(folder string) (n int64) {
	for _, pattern := range filesOfEvaluation {
		names, _ := fs.Glob(os.DirFS(folder), pattern) // only a malformed pattern fails
		for _, name := range names {
			if info, err := os.Stat(filepath.Join(folder, name)); err == nil {
				n += info.Size()
			}
		}
	}
	return n
}
