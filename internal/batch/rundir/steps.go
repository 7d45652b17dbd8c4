package rundir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"focus/dataset"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// Files of a run that a trainer drives.
const (
	TrainingName = "training.json"
	stepsName    = "steps.jsonl"
)

// Step is a line of steps.jsonl: a batch that a trainer got.
type Step struct {
	// Life counts the starts and rollbacks of the training, and Updates the weight updates before the batch.
	Life    int                   `json:"life"`
	Updates int                   `json:"updates"`
	Version rollout.PolicyVersion `json:"version"`
	Metrics map[string]float64    `json:"metrics"`
	// Bound says what kept the batch from coming sooner. Only the trainer gets it: the run has its name in Metrics.
	Bound tally.Bound `json:"bound,omitzero"`
	// Taken has the trees of the batch, and Dropped those that were left out since the last one, each with the reason.
	Taken   []rollout.TreeID          `json:"taken,omitempty"`
	Dropped map[rollout.TreeID]string `json:"dropped,omitempty"`
	// After is a tree of the last batch before the checkpoint at which this life began. It is empty if none is known.
	After rollout.TreeID `json:"after,omitempty"`
	// TrainerStep is the trainer's own number for the step. Only the jobs of plug-ins know it.
	TrainerStep *int `json:"trainer_step,omitempty"`
	// Number is the step of the training, from 1. All batches between two updates have the same. In the run of a
	// plug-in's evaluations, it counts the steps that have trained the weights, from 0. [ReadTraining] sets it.
	Number int `json:"-"`
}

// HandOver names the metric with the seconds from the last reward of a batch to its delivery.
const HandOver = "seconds/hand_over"

// RolledBack is the reason in Dropped for a group that began before a state was loaded.
const RolledBack = "rolled-back"

// Epochs is the lowest draw that is not the number of an epoch. A training uses the draws from here on for
// tasks that it plays anew.
const Epochs = 1 << 26

// DrawsPerLife is how many draws each life of a training has. Those from AcrossUpdates on, the upper half, are for the
// groups that an asynchronous trainer asks for.
const (
	DrawsPerLife  = 1 << 36
	AcrossUpdates = DrawsPerLife / 2
)

// LifeOfDraw returns the life of the training in which a group with this draw began.
func LifeOfDraw(draw int) int { return draw / DrawsPerLife }

// IsAcrossUpdates reports whether an asynchronous trainer has asked for the group with this draw.
func IsAcrossUpdates(draw int) bool { return draw%DrawsPerLife >= AcrossUpdates }

// AppendTo adds the step to the run in dir, in one write. Call it from one goroutine at a time.
func (s Step) AppendTo(dir string, sizeLimit SizeLimit) error {
	f := sizeLimit.log(dir, stepsName)
	return errors.Join(json.NewEncoder(f).Encode(s), f.Close())
}

// Training is what steps.jsonl says.
type Training struct {
	// Steps are the batches without those that were rolled back.
	Steps []Step
	// Undone are the batches that were rolled back.
	Undone []Step
	// Uses has each tree that a step names. Older runs name none.
	Uses map[rollout.TreeID]dataset.Use
	file fs.FileInfo
}

// ReadTraining reads the steps of the run in dir, or returns last if they have not changed since.
// Damaged lines are skipped.
func ReadTraining(dir string, last Training) (Training, error) {
	path := filepath.Join(dir, stepsName)
	file, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Training{}, nil
	case err != nil:
		return Training{}, err
	case last.file != nil && last.file.Size() == file.Size() && last.file.ModTime().Equal(file.ModTime()):
		return last, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return Training{}, err
	}
	var log stepLog
	for line := range bytes.Lines(text) {
		var s Step
		if json.Unmarshal(line, &s) == nil {
			log.add(s)
		}
	}
	t := Training{file: file}
	t.Steps, t.Undone = log.divide()
	t.Uses = UsesOf(t.Steps, t.Undone)
	return t, nil
}

// UsesOf returns what a training did with each tree that its steps name. A tree that an asynchronous trainer has
// trained again after a rollback has the step that stays.
func UsesOf(steps, undone []Step) map[rollout.TreeID]dataset.Use {
	uses := map[rollout.TreeID]dataset.Use{}
	for i, s := range slices.Concat(undone, steps) {
		isUndone := i < len(undone)
		for _, tree := range s.Taken {
			uses[tree] = dataset.Use{Step: s.Number, RolledBack: isUndone}
		}
		for tree, why := range s.Dropped {
			uses[tree] = dataset.Use{Step: s.Number, Dropped: why, RolledBack: isUndone}
			if why == RolledBack {
				uses[tree] = dataset.Use{RolledBack: true}
			}
		}
	}
	return uses
}

// stepLog has all batches of a run. They form a tree, because a trainer can go back to any of its checkpoints.
type stepLog struct {
	all []Step
	// parents has the index of the batch that was trained before each one, or -1.
	parents []int
}

func (l *stepLog) add(s Step) {
	parent := len(l.all) - 1
	if parent >= 0 && s.Life < l.all[parent].Life {
		return // a process wrote it after another one had taken over the run, so it rolls nothing back
	}
	s.Number = s.Updates + 1
	if s.Updates == 1 && s.After == "" {
		s.Number = 1 // no batch came before the update, so it has only loaded the first weights
	}
	if parent >= 0 {
		last := l.all[parent]
		s.Number = last.Number
		// Batches between the same two weight updates are one step of the training.
		if last.Updates != s.Updates || last.Version != s.Version {
			s.Number++
		}
		// The trainer has started again or loaded a checkpoint. If it was at step 7 and goes on from step 5,
		// the trees of steps 6 and 7 are no longer in its weights.
		if last.Life != s.Life {
			parent, s.Number = l.placeOf(s)
		}
	}
	// Counting the updates is only a guess. A trainer may make several steps with one batch, or begin at a checkpoint.
	if s.TrainerStep != nil {
		s.Number = *s.TrainerStep
	}
	l.all = append(l.all, s)
	l.parents = append(l.parents, parent)
}

// placeOf returns the parent and the number of the first batch of a life. It takes the place of the batch after its
// checkpoint. If the checkpoint names no batch, as in older runs, that is the first one with the same version.
func (l *stepLog) placeOf(first Step) (parent, number int) {
	parent = slices.IndexFunc(l.all, func(old Step) bool { return slices.Contains(old.Taken, first.After) })
	if parent >= 0 {
		if next := slices.Index(l.parents, parent); next >= 0 {
			return parent, l.all[next].Number
		}
		return parent, l.all[parent].Number + 1
	}
	parent = len(l.all) - 1
	number = l.all[parent].Number + 1
	for i := parent; i >= 0; i = l.parents[i] {
		if l.all[i].Version == first.Version {
			parent, number = l.parents[i], l.all[i].Number
		}
	}
	return parent, number
}

// divide returns the batches that lead to the last one, and the others.
func (l *stepLog) divide() (steps, undone []Step) {
	stays := make([]bool, len(l.all))
	for i := len(l.all) - 1; i >= 0; i = l.parents[i] {
		stays[i] = true
	}
	for i, s := range l.all {
		if stays[i] {
			steps = append(steps, s)
		} else {
			undone = append(undone, s)
		}
	}
	return steps, undone
}
