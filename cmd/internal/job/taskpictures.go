package job

import (
	"fmt"

	"focus/cmd/internal/job/order"
	"focus/dataset/taskfile"
	"focus/internal/batch/rundir"
	"focus/internal/turn/content"
	"focus/rollout"
)

// rowsToCheck returns how many rows are checked before the job starts. A dataset with images gets fewer checks, because
// all checked rows are decoded and held in memory.
func rowsToCheck(tasks TaskSet) int {
	if set, ok := tasks.(*taskfile.Set); ok {
		return min(firstRows, set.FirstRows())
	}
	return min(firstRows, tasks.Len())
}

// firstWithPictures returns an early task of the source that has images, or else its first task.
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

// keyOnly returns a task with only the fields that identify it, without decoding or downloading its images. That makes
// it quick to find one task among many. ok is false if the row is bad, or if the dataset has no images, so that
// [Source.task] is just as quick.
func (s *Source) keyOnly(row, draw int) (t rollout.Task, ok bool) {
	set, ok := s.Tasks.(*taskfile.Set)
	if !ok || set.RowsWithPictures() == nil {
		return t, false
	}
	id, err := set.ID(row)
	return s.withNameAndPrefill(rollout.Task{ID: id, Draw: draw}), err == nil
}

// writtenWithPictures reports whether a task of a dataset with images has its group in the run already. It does not
// decode or download the images.
func (f *feed) writtenWithPictures(p order.Pick) (t rollout.Task, written bool) {
	s := f.sources[p.Source]
	// A reverse curriculum needs the solved conversation of a task, also if its group is written already. So the whole
	// task must be read.
	if len(f.written) == 0 || s.Plan.Config.Tasks.Start.On() {
		return t, false
	}
	t, ok := s.keyOnly(p.Row, p.Epoch)
	return t, ok && f.written[s.Plan.seed().Tree(t)]
}

// checkSamePictures refuses a task whose image, from a file or a URL, has other bytes than it had earlier in the run.
// The hash of the dataset cannot show that change, because a row has only the path or the URL.
func (f *feed) checkSamePictures(p order.Pick, t rollout.Task) error {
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
