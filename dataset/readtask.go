package dataset

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/goccy/go-json"
	"github.com/tidwall/gjson"

	"focus/internal/task/largevalue"
	"focus/internal/turn/picture"
)

// storedTask is a task in a run's rows that is large, or refers to large values in files. All rows that were read with
// this task share one storedTask.
type storedTask struct {
	// head is the JSON of the column `info` up to the end of the task.
	head []byte
	// info is the task as the rows store it, with its references unresolved.
	info TaskInfo
	// whole returns the task with its references replaced by the large values in the run's files.
	whole func() (TaskInfo, error)
	// isCanonical reports whether focus would write exactly the JSON in head for this task.
	isCanonical func() bool
}

// taskReader reads the tasks of a run's rows. The rows of a task stand together, so it keeps only the last one. It is
// safe for concurrent use.
type taskReader struct {
	dir  string
	last atomic.Pointer[storedTask]
}

// read returns the task with which the JSON of a row's `info` begins. It returns nil if the task is small and has no
// references. The result shares no memory with text.
func (r *taskReader) read(text string) (*storedTask, error) {
	if r == nil {
		return nil, nil
	}
	if last := r.last.Load(); last != nil && len(text) > len(last.head) && text[:len(last.head)] == string(last.head) {
		return last, nil
	}
	if !strings.HasPrefix(text, infoStart+"{") {
		return nil, nil
	}
	raw := gjson.Get(text, "task").Raw
	// A task with references to large values ends with "]]}", because their list is its last field.
	if len(raw) < largevalue.Bytes && !strings.HasSuffix(raw, "]]}") {
		return nil, nil
	}
	t := &storedTask{head: []byte(infoStart + raw)}
	if err := json.Unmarshal(t.head[len(infoStart):], &t.info); err != nil {
		return nil, fmt.Errorf("info: %w: %w", err, ErrText)
	}
	t.whole = sync.OnceValues(func() (TaskInfo, error) { return t.info.resolved(r.dir) })
	t.isCanonical = sync.OnceValue(func() bool {
		written, err := marshal(t.info)
		return err == nil && bytes.Equal(written, t.head[len(infoStart):])
	})
	r.last.Store(t)
	return t, nil
}

// resolved returns the task with the large values that the run in dir has stored once.
func (t TaskInfo) resolved(dir string) (TaskInfo, error) {
	if t.Large == nil {
		return t, nil
	}
	whole, err := t.parts().Join(picture.NewColumnStore(dir).Read)
	if err != nil {
		return t, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return t.withParts(whole), nil
}

// decodeInfo fills Info from the JSON of the column `info`. The task keeps its references to large values unresolved.
func (s *Sample) decodeInfo(text string) error {
	if s.task == nil {
		s.infoText = strings.Clone(text)
		return json.Unmarshal([]byte(s.infoText), &s.Info)
	}
	s.infoText = strings.Clone(text[len(s.task.head):])
	err := json.Unmarshal([]byte(infoStart+noTask+s.infoText), &s.Info)
	s.Info.Task = s.task.info
	return err
}

// steadyInfo returns the JSON of the part of a row's `info` that the digest covers. The row must have been read from a
// shard.
func (s *Sample) steadyInfo() (infoJSON, error) {
	if s.task == nil {
		text, err := marshal(s.Info.steady())
		return infoJSON{rest: text}, err
	}
	rest, err := restOf(s.Info.steady())
	return infoJSON{s.task.head, rest}, err
}

// hasCanonicalInfo reports whether focus would write exactly the JSON that was read for the row's `info`.
func (s *Sample) hasCanonicalInfo() bool {
	if s.task == nil {
		text, err := marshal(s.Info)
		return err == nil && string(text) == s.infoText
	}
	rest, err := restOf(s.Info)
	return err == nil && string(rest) == s.infoText && s.task.isCanonical()
}

// checkLargeValues checks that the files with the large values that a tree's rows refer to can be read.
func (p *pair) checkLargeValues(t treeRows) {
	var checked *storedTask
	for _, s := range t.samples {
		if s.Info.Task.Large == nil || s.task != nil && s.task == checked {
			continue
		}
		checked = s.task
		if s.task == nil || storageOf(p.v.run.Manifest.Format) != largeOnce {
			p.v.problem(p.samplesShard.Name, p.rowOf[s], ErrText.Error(), "info has task.large in a form or a format in which focus does not write it")
		} else if _, err := s.task.whole(); p.samplesShard.lostFileWith(p.v.run.Dir, err) {
			p.v.unread = true
		} else if err != nil {
			p.v.problem(p.samplesShard.Name, p.rowOf[s], checkFile, "%v", err)
		}
	}
}
