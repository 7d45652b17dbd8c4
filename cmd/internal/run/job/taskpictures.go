package job

import (
	"fmt"

	"focus/cmd/internal/run/order"
	"focus/cmd/internal/run/rundir"
	"focus/dataset/taskfile"
	"focus/internal/content"
	"focus/rollout"
)

// rowsToCheck returns how many rows are checked before the job starts. Pictures make them fewer, because all
// these rows are decoded and held in memory.
func rowsToCheck(tasks TaskSet) int {
	if set, ok := tasks.(*taskfile.Set); ok {
		return min(firstRows, set.FirstRows())
	}
	return min(firstRows, tasks.Len())
}

// firstWithPictures returns an early task that has pictures, or else the first task.
func (s *Source) firstWithPictures() rollout.Task {
	switch tasks := s.Tasks.(type) {
	case *taskfile.Set:
		for _, row := range tasks.RowsWithPictures() {
			if t, err := s.task(row, 0); err == nil { // a bad row is reported or skipped when its turn comes
				return t
			}
		}
	case taskList:
		for _, t := range tasks {
			if content.Pictures(t.Messages) != nil {
				return t
			}
		}
	}
	return s.first
}

// writtenWithPictures finds a task that is written already without decoding or downloading its pictures, which
// would make a resume slow. The task has only what its key is made from.
func (f *feed) writtenWithPictures(p order.Pick) (t rollout.Task, written bool) {
	s := f.live.Sources[p.Source]
	set, ok := s.Tasks.(*taskfile.Set)
	// The memory of starts needs the solved conversation, also of a written task.
	if !ok || len(f.written) == 0 || set.RowsWithPictures() == nil || s.Plan.Config.Tasks.Start.On() {
		return t, false
	}
	id, err := set.ID(p.Row)
	t = s.own(rollout.Task{ID: id, Draw: p.Epoch})
	return t, err == nil && f.written[s.Plan.seed().Tree(t)]
}

// keepsPictures refuses a task whose file or address has other bytes than earlier in the run. The hash of the
// rows cannot show that, because they have only the name.
func (f *feed) keepsPictures(p order.Pick, t rollout.Task) error {
	set, ok := f.live.Sources[p.Source].Tasks.(*taskfile.Set)
	if !ok || !set.HasOutsidePictures() {
		return nil
	}
	same, err := rundir.SamePictures(f.dir, p.Row*len(f.live.Sources)+p.Source, t.Messages)
	if err != nil {
		return fmt.Errorf("keep the hash of the pictures of %s: %w", t.Origin, err)
	}
	if !same {
		return fmt.Errorf("%s: a picture from a file or an address is not the one that this task had earlier in the run: restore it, or begin a new run", t.Origin)
	}
	return nil
}
