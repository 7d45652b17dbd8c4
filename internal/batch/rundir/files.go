package rundir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"
	"time"

	"focus/dataset"
	"focus/internal/batch/tally"
	"focus/internal/resume/replies"
)

// ErrNoManifest means that somebody deleted the manifest, or that a run is partly deleted.
var ErrNoManifest = errors.New(dataset.ManifestName + " is missing")

// Files are the open rows and metrics of a run.
type Files struct {
	// Counts counts the groups that are written, also before a resume.
	Counts Counts
	// Before is the last progress before the run was resumed.
	Before  Progress
	Rows    *dataset.Writer
	Metrics io.WriteCloser
	Skipped *Skipped

	// Bookmark returns the bookmark of the log of replies, for the manifest. It may be nil.
	Bookmark func() replies.Bookmark

	unreproduced *logFile
	growth       atomic.Pointer[Growth]
}

// Open starts the files of a run, or continues those that are there. The folder is locked.
func Open(c dataset.Config, sizeLimit SizeLimit) (*Files, error) {
	f := &Files{Metrics: sizeLimit.log(c.Dir, metricsName)}
	sizeLimit.limitShards(&c)
	c.Counts = func() (json.RawMessage, error) {
		stored := storedCounts{Counts: f.Counts}
		if f.Bookmark != nil {
			stored.RepliesFrom = f.Bookmark()
		}
		return json.Marshal(stored)
	}
	f.unreproduced = sizeLimit.log(c.Dir, UnreproducedName)
	var err error
	f.Skipped, err = newSkipped(c.Dir, sizeLimit)
	if err != nil {
		return nil, err
	}
	f.Rows, err = dataset.Resume(c)
	if errors.Is(err, dataset.ErrNoRun) {
		f.Rows, err = dataset.Create(c)
	}
	if errors.Is(err, dataset.ErrHoldsRun) {
		// Resume has found no manifest, but Create has found other files of a run.
		return nil, fmt.Errorf("%w, but %w", err, ErrNoManifest)
	}
	if err != nil {
		return nil, err
	}
	f.Counts, err = ReadCounts(f.Rows.Counts())
	if err != nil {
		return nil, errors.Join(err, f.Rows.Abort())
	}
	f.Before, err = continueMetrics(filepath.Join(c.Dir, metricsName))
	if err != nil {
		return nil, errors.Join(err, f.Rows.Abort())
	}
	f.noteGrowth(f.Counts.Groups)
	return f, nil
}

// SealEvery returns how long a group waits at most until its file is closed and a reader sees it, in a run of this age.
// Files become larger as the run becomes longer, so that their number stays small.
func SealEvery(age time.Duration) time.Duration { return max(10*time.Second, age/20) }

// storedCounts is the field counts of the manifest. The bookmark is there because it must change together with the
// list of shards.
type storedCounts struct {
	Counts
	RepliesFrom replies.Bookmark `json:"replies_from,omitzero"`
}

// ReadBookmark returns from where the run in dir needs its log of replies. That is the beginning if the manifest does
// not say.
func ReadBookmark(dir string) replies.Bookmark {
	run, err := dataset.Read(dir)
	if err != nil {
		return replies.Bookmark{} // [Open] reports a damaged manifest
	}
	var stored storedCounts
	if json.Unmarshal(run.Manifest.Counts, &stored) != nil {
		return replies.Bookmark{}
	}
	return stored.RepliesFrom
}

// IsComplete reports whether dir has a run that has ended with all its groups.
func IsComplete(dir string) bool {
	run, err := dataset.Read(dir)
	return err == nil && run.Manifest.State == dataset.StateComplete
}

// Write writes one group. The manifest that lists it also counts it.
func (f *Files) Write(rows dataset.Rows, count tally.Tally) error {
	// The writer can write the manifest during this call, so the counts must have the group before it.
	before := f.Counts
	f.Counts = before.with(rows, count)
	err := f.Rows.Write(rows)
	if err != nil {
		f.Counts = before
		return err
	}
	f.noteGrowth(f.Growth().EarlierGroups)
	return nil
}

// Close closes the files of a run that is complete or stopped. If writing failed before, it drops
// the groups that are not in the manifest.
func (f *Files) Close(state dataset.State) error {
	end := f.Rows.Close
	logsErr := errors.Join(f.Metrics.Close(), f.Skipped.file.Close(), f.unreproduced.Close())
	if state != dataset.StateComplete || logsErr != nil {
		end = f.Rows.CloseEarly
	}
	if err := end(); err != nil {
		_ = f.Rows.Abort() // the first error says what is wrong with the disk
		return err
	}
	return logsErr
}

// Printed returns the file for what the Python files of a job print. It has a limit also if the run has none.
func Printed(dir string, sizeLimit SizeLimit) io.WriteCloser {
	f := sizeLimit.log(dir, printedName)
	f.limit = cmp.Or(f.limit, largestLog)
	return f
}
