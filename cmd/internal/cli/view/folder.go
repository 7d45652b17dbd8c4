package view

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// folder is the folder of one run. It reads its small files again only if they can have changed.
type folder struct {
	dir string
	// rows reads the shards. It has the last manifest that could be read.
	rows atomic.Pointer[dataset.Run]

	mu  sync.Mutex
	now *contents
	// stamps are those of [rundir.Changing] before now was read. isSettled says that none of the files was new then.
	stamps    []fileStamp
	isSettled bool
}

// contents is what the small files of a run say at one moment. It does not change.
type contents struct {
	rows     *dataset.Run
	pairs    []dataset.Pair
	file     rundir.File
	origin   rundir.Origin
	isRun    bool
	running  bool
	unclosed bool
	last     rundir.Progress
	measured time.Time
	notices  []notice.Warning
	trouble  string
	broken   bool
	// hasFailed says that a file could not be read, and stepsFailed that it was the log of the steps or of the evaluations.
	// A missing manifest is trouble but no failure: a further try gives the same.
	hasFailed, stepsFailed bool
	*trained
}

// trained has the batches and the evaluations of a run. The pointer stays the same as long as they do.
type trained struct {
	steps, undone []rundir.Step
	evaluations   []rundir.Evaluation
}

// fileStamp is zero for a file that does not exist.
type fileStamp struct{ size, modified int64 }

func stampOf(path string) fileStamp {
	info, err := os.Stat(path)
	if err != nil {
		return fileStamp{}
	}
	return fileStamp{info.Size(), info.ModTime().UnixNano()}
}

// isNew reports whether a further change could still get the same time, on a file system with a coarse clock.
func (s fileStamp) isNew() bool { return time.Since(time.Unix(0, s.modified)).Abs() < 2*time.Second }

// look returns the contents as they are now.
func (f *folder) look() *contents {
	f.mu.Lock()
	defer f.mu.Unlock()
	running := rundir.Running(f.dir)
	var stamps []fileStamp
	for _, name := range rundir.Changing() {
		stamps = append(stamps, stampOf(filepath.Join(f.dir, name)))
	}
	if f.isSettled && !running && slices.Equal(stamps, f.stamps) {
		return f.now
	}
	c := &contents{running: running, isRun: rundir.IsRun(f.dir)}
	c.read(f.dir)
	logs := len(stamps) - 2 // the logs of the steps and of the evaluations come last
	if f.now != nil && !f.now.stepsFailed && slices.Equal(stamps[logs:], f.stamps[logs:]) {
		c.trained = f.now.trained
	} else {
		c.readTrained(f.dir)
	}
	if len(c.pairs) > 0 {
		f.rows.Store(c.rows)
	}
	f.now, f.stamps = c, stamps
	f.isSettled = !running && !c.hasFailed && !slices.ContainsFunc(stamps, fileStamp.isNew)
	return c
}

// glance is look for a run whose logs nobody appends to after its end. It costs one stat if the run has ended.
func (f *folder) glance() *contents {
	f.mu.Lock()
	now, isSame := f.now, f.isSettled && f.stamps[0] == stampOf(f.dir)
	f.mu.Unlock()
	if isSame {
		return now
	}
	return f.look()
}

func (c *contents) note(err error) {
	if err != nil {
		c.trouble = err.Error()
		c.hasFailed = c.hasFailed || !errors.Is(err, dataset.ErrNoRun)
	}
}

func (c *contents) read(dir string) {
	var err error
	c.rows, err = dataset.Read(dir)
	if err != nil {
		c.rows = &dataset.Run{Dir: dir}
		c.broken = !errors.Is(err, dataset.ErrNoRun)
		if c.broken || !c.running {
			c.note(err)
		}
	}
	c.pairs = c.rows.Manifest.Pairs()
	c.unclosed = rundir.IsUnclosed(dir) // the job writes this file before the last manifest
	c.file, err = rundir.Read(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.note(fmt.Errorf("run.json: %w", err))
	}
	c.notices, err = rundir.ReadWarnings(dir, c.file)
	c.note(err)
	c.file.Config, _ = secret.Redact(c.file.Config) // older runs have the secrets of their job
	if c.file.RunID == "" {
		c.file.RunID = c.rows.Manifest.RunID
	}
	c.last, c.measured, err = rundir.LastProgress(dir)
	c.note(err)
	c.origin = rundir.ReadOrigin(dir)
}

func (c *contents) readTrained(dir string) {
	t, err := rundir.ReadTraining(dir, rundir.Training{})
	c.note(err)
	c.stepsFailed = err != nil
	evaluations, err := rundir.ReadEvaluations(dir, t)
	c.note(err)
	c.stepsFailed = c.stepsFailed || err != nil
	c.trained = &trained{withShownMetrics(t.Steps), withShownMetrics(t.Undone), evaluations}
}

// withShownMetrics drops the metrics that no page shows. They are most of the memory of a step.
func withShownMetrics(steps []rundir.Step) []rundir.Step {
	steps = slices.Clone(steps) // without the room for more
	for i, s := range steps {
		maps.DeleteFunc(s.Metrics, func(name string, _ float64) bool { return !isShownMetric(name) })
		steps[i].Metrics = make(map[string]float64, len(s.Metrics)) // a map does not shrink
		for name, value := range s.Metrics {
			steps[i].Metrics[unique.Make(name).Value()] = value
		}
	}
	return steps
}
