package taskfile

import (
	"cmp"
	"context"
	"fmt"

	"focus/rollout"
)

// Options say which rows are read.
type Options struct {
	Columns Columns
	// Offset is the number of rows to skip, and Count the number to read. A Count of 0 means
	// all.
	Offset, Count int
}

// Table has the tasks of a data set.
type Table struct {
	Tasks []rollout.Task
	// From counts the tasks by the columns that they were made from.
	From map[Columns]int
	// Columns has the names of all columns, sorted.
	Columns []string
}

// RowError says why a row is not a task.
type RowError struct {
	// Origin is the place of the row, as in [rollout.Task].
	Origin string
	// Reason says what is wrong, and Fix how to correct it.
	Reason, Fix string
}

func (e *RowError) Error() string { return fmt.Sprintf("%s: %s: %s", e.Origin, e.Reason, e.Fix) }

// Read reads the tasks of a data set into memory. It ignores columns with pictures, and refuses a picture in
// a message: [Open] reads both. An error about a row is a [RowError].
func Read(ctx context.Context, path string, o Options) (_ *Table, err error) {
	s, err := Open(ctx, Config{Paths: []string{path}, Options: o, IgnoreMedia: true, textParts: true})
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, s.Close()) }()
	t := &Table{From: map[Columns]int{}, Columns: s.columns}
	for i := range s.Len() {
		task, from, err := s.Explain(i)
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return nil, err
		}
		t.Tasks = append(t.Tasks, task)
		t.From[from]++
	}
	return t, nil
}
