package dataset

import (
	"bytes"
	"fmt"

	"focus/internal/task/largevalue"
	"focus/rollout"
)

// LargeColumns says how a run stores the large values of a task: its ground truth and each of its columns, from 4 KiB
// of JSON. It is "once" or "repeat". With "", a new run has "once", and a resumed one keeps its way.
//
// With "once", each value is a file in the folder columns/, named by its hash. With "repeat", each row has these
// values in its column `info`, and the format is one lower. A [Run] gives whole tasks in both cases.
type LargeColumns string

const (
	largeRepeated LargeColumns = "repeat"
	largeOnce     LargeColumns = "once"
)

// Validate reports an unknown value.
func (l LargeColumns) Validate() error {
	if l != "" && l != largeRepeated && l != largeOnce {
		return fmt.Errorf("large_columns: %q is neither %s nor %s", string(l), largeRepeated, largeOnce)
	}
	return nil
}

// Format returns the format version of a new run with this setting.
func (l LargeColumns) Format() int {
	if l == largeRepeated {
		return repeatingFormat
	}
	return FormatVersion
}

// LargeColumns returns how the run stores large values.
func (m Manifest) LargeColumns() LargeColumns { return storageOf(m.Format) }

// checkResumed returns an error if a resumed run has another output.large_columns than it began with. The digest covers
// a value that is stored once by its hash, so it would depend on the moment of the change.
func (l LargeColumns) checkResumed(m Manifest) error {
	began := m.LargeColumns()
	if l == began {
		return nil
	}
	return fmt.Errorf("the run has begun with output.large_columns: %s, which cannot change: set that, or start a new run", began)
}

// infoStart is the text with which the JSON of the column `info` begins, and noTask is the JSON of a zero [TaskInfo].
const (
	infoStart = `{"task":`
	noTask    = `{"index":0,"seed":0}`
)

// infoJSON is the JSON of a row's column `info`, in two parts, so that rows with a large task can share the task's
// text.
type infoJSON struct {
	// head is the JSON up to the end of the task, and rest is the remainder. If the task is small, head is empty and
	// rest has everything.
	head, rest []byte
}

func (j infoJSON) len() int { return len(j.head) + len(j.rest) }

// restOf returns the part of the JSON of a row's info that follows its task.
func restOf(i Info) ([]byte, error) {
	i.Task = TaskInfo{}
	text, err := marshal(i)
	return bytes.TrimPrefix(text, []byte(infoStart+noTask)), err
}

// infoEncoder writes the column `info` for the rows of one group. It encodes a large task only once.
type infoEncoder struct {
	// cuts says that the large values of a task are replaced by references to files.
	cuts bool
	// values has the large values that the encoded rows refer to.
	values []largevalue.Value

	task TaskInfo
	head []byte
}

func (e *infoEncoder) encode(i Info) (infoJSON, error) {
	if !i.Task.isLarge() {
		text, err := marshal(i)
		return infoJSON{rest: text}, err
	}
	if e.head == nil || !e.task.equal(i.Task) {
		stored := i.Task
		if e.cuts {
			short, values := stored.parts().Cut()
			stored = stored.withParts(short)
			e.values = append(e.values, values...)
		}
		text, err := marshal(stored)
		if err != nil {
			return infoJSON{}, err
		}
		e.task = i.Task
		e.head = append([]byte(infoStart), text...)
	}
	rest, err := restOf(i)
	return infoJSON{e.head, rest}, err
}

func (t TaskInfo) isLarge() bool { return len(t.Truth)+len(t.Meta) >= largevalue.Bytes }

// equal reports whether two tasks are the same. It is quick for rows that share the memory of their task.
func (t TaskInfo) equal(o TaskInfo) bool {
	return t.Family == o.Family && t.Index == o.Index && t.Seed == o.Seed && t.Source == o.Source && t.Draw == o.Draw &&
		bytes.Equal(t.Truth, o.Truth) && bytes.Equal(t.Meta, o.Meta) && bytes.Equal(t.TemplateKwargs, o.TemplateKwargs)
}

func (t TaskInfo) parts() largevalue.Task {
	return largevalue.Task{Truth: t.Truth, Meta: t.Meta, Places: t.Large}
}

func (t TaskInfo) withParts(p largevalue.Task) TaskInfo {
	t.Truth = p.Truth
	t.Meta = p.Meta
	t.Large = p.Places
	return t
}

// storeValues writes the large values of tasks durably to the folder columns/. Only then may a row refer to them.
func (w *Writer) storeValues(values []largevalue.Value) error {
	for _, v := range values {
		if err := w.columns.Put(rollout.Picture{SHA256: v.SHA256, File: v}); err != nil {
			return err
		}
		w.noteFile(w.columns, v.SHA256)
	}
	return nil
}
