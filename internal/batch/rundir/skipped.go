package rundir

import (
	"cmp"
	"encoding/json"
	"os"
	"sync"

	"focus/rollout"
)

// SkippedName is the file that lists the tasks that were left out.
const SkippedName = "skipped.jsonl"

// Skipped lists the tasks that a run leaves out. It is safe for concurrent use.
type Skipped struct {
	mu    sync.Mutex
	file  *logFile
	n     int
	first string
}

// newSkipped starts with an empty list, because a resumed run meets the same rows again.
func newSkipped(dir string, sizeLimit SizeLimit) (*Skipped, error) {
	file := sizeLimit.log(dir, SkippedName)
	return &Skipped{file: file}, os.RemoveAll(file.path)
}

// Add adds a task. The reason names its file and row.
func (s *Skipped) Add(t rollout.Task, reason error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.n++
	s.first = cmp.Or(s.first, reason.Error())
	return json.NewEncoder(s.file).Encode(struct {
		Task   rollout.TaskID `json:"task_id,omitempty"`
		Source string         `json:"source,omitempty"`
		Epoch  int            `json:"epoch"`
		Reason string         `json:"reason"`
	}{t.ID, t.Source, t.Draw, reason.Error()})
}

// Count returns the number of tasks, and the reason of the first.
func (s *Skipped) Count() (n int, first string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.n, s.first
}
