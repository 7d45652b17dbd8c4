package taskfile

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"

	"focus/dataset/taskfile/internal/rowfile"
	"focus/dataset/taskfile/internal/spool"
	"focus/rollout"
)

// Set is an open data set. It has its own copy of the rows, in a temporary file if they are
// many, so changes of the files do not reach it. Goroutines can share it.
type Set struct {
	config Config
	files  []file
	// columns has the names of all columns, sorted.
	columns []string
	// solvedColumn says that the files have the column that [Config].Solved names. The field columns leaves it out.
	solvedColumn bool
	// firstWithID has, for each row, the position of the first row with the same id. It is nil if all ids differ.
	firstWithID []int32
	fingerprint uint64
	hasTools    bool
	notes       notes
	// firstRows is the number of rows that are checked before a job starts. See [Set.FirstRows].
	firstRows int
	// withPictures has the positions of some rows with images. See [Set.RowsWithPictures].
	withPictures []int
	// firstBase64 is the position of the first row with a data URL, or 0.
	firstBase64     int
	outsidePictures atomic.Bool
	// client downloads images. The context open limits the downloads, and ends with [Set.Close] or with the context of
	// [Open].
	client *http.Client
	open   context.Context
	close  context.CancelFunc

	mu   sync.Mutex
	rows spool.Spool
	row  row
}

// file is one file of a data set.
type file struct {
	path, family string
	// folder says that the path is a task folder, which counts as one row.
	folder bool
	// pictures is the folder from which the relative paths of images in this file start.
	pictures string
	// key names the list with the rows, if the file is one JSON object.
	key string
	// first is the position of the file's first row in the whole data set.
	first    int
	spelling spelling
}

// Open reads the files once, to count and copy the rows. A damaged or missing file is an error. A row that cannot
// become a task is an error of [Set.Task] instead. Downloads of pictures end with ctx.
func Open(ctx context.Context, c Config) (*Set, error) {
	s := &Set{config: c, client: http.DefaultClient}
	s.open, s.close = context.WithCancel(ctx)
	s.config.Columns.Prompt = s.withLaTeX("tasks.columns.prompt", c.Columns.Prompt)
	s.config.System = s.withLaTeX("tasks.system", c.System)
	s.row = row{config: &s.config, notes: &s.notes, template: parseTemplate(s.config.Columns.Prompt), pictureColumns: map[string]bool{}}
	if err := s.load(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("read tasks: %w", err), s.Close())
	}
	s.row.withoutPrompt = s.leavesPromptOut()
	if err := s.survey(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Len returns the number of rows, including rows that cannot become tasks.
func (s *Set) Len() int { return s.rows.Len() }

// FirstRows returns how many rows are quick to check before a job starts: 1,000, or fewer if they have pictures.
func (s *Set) FirstRows() int { return s.firstRows }

// HasTools reports whether some row may declare tools.
func (s *Set) HasTools() bool { return s.hasTools }

// Notes returns the guesses and warnings about the files, the [Set.FirstRows], and all rows that were read since. Each
// kind of warning is there once. New warnings are added at the end.
func (s *Set) Notes() []string { return s.notes.all() }

// Fingerprint returns a hash of the normalised rows in their order.
func (s *Set) Fingerprint() string { return fmt.Sprintf("%016x", s.fingerprint) }

// Close frees the copy of the rows.
func (s *Set) Close() error {
	s.close()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rows.Close()
}

// Task returns the task at a position from 0 to Len-1, or a [RowError] if the row cannot become a task.
func (s *Set) Task(i int) (rollout.Task, error) {
	t, _, err := s.Explain(i)
	return t, err
}

// Explain is [Set.Task] that also returns the columns from which the task was made.
func (s *Set) Explain(i int) (rollout.Task, Columns, error) {
	t, from, err := s.outline(i)
	if err != nil {
		return t, from, err
	}
	return t, from, s.loadPictures(t)
}

// ID returns the id of the task at a position. Unlike [Set.Task], it decodes and downloads no picture.
func (s *Set) ID(i int) (rollout.TaskID, error) {
	t, _, err := s.outline(i)
	return t.ID, err
}

// outline returns the task at a position and the columns that it was made from, without reading or decoding its images.
func (s *Set) outline(i int) (t rollout.Task, from Columns, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.seek(i); err != nil {
		return t, from, err
	}
	t, from, err = s.row.task()
	if err != nil {
		return t, from, err
	}
	t.Family = s.fileOf(i).family
	t.Index = s.config.Offset + i
	t.Origin = s.row.origin
	t.Original.Empty = s.row.emptyCells(s.fileOf(i))
	t.Original.Cells = s.row.kind == rowfile.Cells
	if len(s.row.written) < len(s.columns) {
		t.Original.Row = t.Row
		t.Row = withNulls(t.Row, s.row.written, s.columns)
	}
	// The ids of trees and rollouts are derived from the task's id, so two rows must not have the same id.
	if s.firstWithID != nil && int(s.firstWithID[i]) != i {
		t.ID, err = s.repeatedID(t, int(s.firstWithID[i]))
	}
	return t, from, err
}

// seek reads a row into s.row.
func (s *Set) seek(i int) error {
	r, err := s.rows.Row(i)
	if err != nil {
		return err
	}
	return s.row.read(r, s.fileOf(i))
}

func (s *Set) fileOf(i int) file {
	return s.files[sort.Search(len(s.files), func(n int) bool { return s.files[n].first > i })-1]
}

// repeatedID returns another id for a task whose id an earlier row has. first is the position of that row.
func (s *Set) repeatedID(t rollout.Task, first int) (rollout.TaskID, error) {
	// Some data sets repeat rows on purpose, and in some each file numbers its rows from 0. But if the user has named
	// the column of ids, a repeat shows that it is the wrong column.
	if s.config.Columns.ID == "" {
		return rollout.TaskID(rollout.DeriveID("task", string(t.ID), strconv.Itoa(t.Index))), nil
	}
	r, err := s.rows.Row(first)
	if err != nil {
		return "", err
	}
	return "", s.row.bad(fmt.Sprintf("%s %q is also in %s", s.config.Columns.ID, t.ID, r.Origin(s.fileOf(first).path)),
		"give each row a name of its own, or name another column: tasks.columns.id")
}
