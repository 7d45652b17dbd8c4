package downloads

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"
)

// Edition is a set of answers in the cache, which is named by its start in Unix nanoseconds. A newer package index
// goes into a later edition, because the rollouts of other tasks still use the old one.
type Edition int64

const (
	firstEdition Edition = 0
	noEdition    Edition = -1
	// editionTime is how long a job fills one edition. A training can outlive the index that it has fetched itself.
	editionTime = 24 * time.Hour
)

func editionAt(t time.Time) Edition { return Edition(t.UnixNano()) }

// Editions says which edition each task uses. The name of a task must be valid for a file.
type Editions struct {
	// dir has a file for each task that was given an edition, and one for each whose renewal has failed.
	dir    string
	opened time.Time
	// known has the result of read by task.
	known sync.Map
}

// Editions returns the record of which edition of the cache each task uses.
func (c *Cache) Editions() *Editions { return c.editions }

// Newest returns an edition that began after all earlier jobs had, and less than a day ago.
func (e *Editions) Newest() Edition {
	return editionAt(e.opened.Add(time.Since(e.opened).Truncate(editionTime)))
}

// Of returns the edition of a task. After the first call, no other job can change it.
func (e *Editions) Of(task string) Edition { return max(e.read(task), firstEdition) }

// Has reports whether the result of [Editions.Of] comes from [Editions.Set].
func (e *Editions) Has(task string) bool { return e.read(task) != noEdition }

func (e *Editions) read(task string) Edition {
	known, ok := e.known.Load(task)
	if !ok {
		// Without a sound file the task has the first edition, and its check shows whether that works.
		text, _ := os.ReadFile(filepath.Join(e.dir, task))
		stored, err := strconv.ParseInt(string(text), 10, 64)
		if err != nil {
			stored = int64(noEdition)
		}
		known, _ = e.known.LoadOrStore(task, Edition(stored))
	}
	edition, _ := known.(Edition)
	return edition
}

// Set gives a task an edition, also for a resumed run and for later jobs.
func (e *Editions) Set(task string, edition Edition) error {
	err := errors.Join(os.MkdirAll(e.dir, 0o700), os.WriteFile(filepath.Join(e.dir, task), fmt.Append(nil, edition), 0o600))
	if err != nil {
		return fmt.Errorf("the cache in sandbox.dir does not work: %w", err)
	}
	e.known.Store(task, edition)
	return nil
}

const failedSuffix = ".failed"

// SetFailed records that an edition has not cured a task.
func (e *Editions) SetFailed(task string, edition Edition) error {
	return e.Set(task+failedSuffix, edition)
}

// Renewal returns the edition that a task with old files should try. One that has failed is tried for a day,
// because a broken task would otherwise fetch its files in each job.
func (e *Editions) Renewal(task string) Edition {
	if failed := e.Of(task + failedSuffix); failed > editionAt(time.Now().Add(-editionTime)) {
		return failed
	}
	return e.Newest()
}

// stored returns the answer that the edition of a request has, or nil. If the folder is broken, the fetch says so.
func (c *Cache) stored(r request) *entry {
	e, _ := c.store.open(r.key())
	if e != nil || r.edition == firstEdition {
		return e
	}
	// All editions share a file that is too large for an index, and a signed redirect, which lasts only if it leads
	// to such a file. Otherwise each job would fetch the model of a broken task again.
	r.edition = firstEdition
	e, _ = c.store.open(r.key())
	if e == nil || e.Size > c.maxIndex || e.signedTarget(r) != nil {
		return e
	}
	_ = e.Close() // it was only read
	return nil
}
