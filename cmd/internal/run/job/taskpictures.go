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

// keyOnly returns what the key of a task is made from, without decoding or downloading its pictures. That makes
// it quick to find one task among many. ok is false if [Source.task] is as quick, or the row is bad.
func (s *Source) keyOnly(row, draw int) (t rollout.Task, ok bool) {
	set, ok := s.Tasks.(*taskfile.Set)
	if !ok || set.RowsWithPictures() == nil {
		return t, false
	}
	id, err := set.ID(row)
	return s.own(rollout.Task{ID: id, Draw: draw}), err == nil
}

// writtenWithPictures finds a task that is written already, without the time for its pictures.
func (f *feed) writtenWithPictures(p order.Pick) (t rollout.Task, written bool) {
	s := f.sources[p.Source]
	// The memory of starts needs the solved conversation, also of a written task.
	if len(f.written) == 0 || s.Plan.Config.Tasks.Start.On() {
		return t, false
	}
	t, ok := s.keyOnly(p.Row, p.Epoch)
	return t, ok && f.written[s.Plan.seed().Tree(t)]
}

// keepsPictures refuses a task whose file or address has other bytes than earlier in the run. The hash of the
// rows cannot show that, because they have only the name.
func (f *feed) keepsPictures(p order.Pick, t rollout.Task) error {
	set, ok := f.sources[p.Source].Tasks.(*taskfile.Set)
	if !ok || !set.HasOutsidePictures() {
		return nil
	}
	same, err := rundir.SamePictures(f.dir, p.Row*len(f.sources)+p.Source, t.Messages)
	if err != nil {
		return fmt.Errorf("keep the hash of the images of %s: %w", t.Origin, err)
	}
	if !same {
		return fmt.Errorf("%s: an image from a file or an address is not the one that this task had earlier in the run: restore it, or begin a new run", t.Origin)
	}
	return nil
}
