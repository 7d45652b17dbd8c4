package rundir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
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

// AppendTo adds the step to the run in dir, in one write. Call it from one goroutine at a time.
func (s Step) AppendTo(dir string, sizeLimit SizeLimit) error {
	f := sizeLimit.log(dir, stepsName)
	return errors.Join(json.NewEncoder(f).Encode(s), f.Close())
}

// Training is what steps.jsonl says.
type Training struct {
	// Steps are the batches without those that were rolled back.
	Steps []Step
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
	t := Training{Uses: map[rollout.TreeID]dataset.Use{}, file: file}
	for line := range bytes.Lines(text) {
		var s Step
		if json.Unmarshal(line, &s) == nil {
			t.add(s)
		}
	}
	return t, nil
}

func (t *Training) add(s Step) {
	if n := len(t.Steps); n > 0 && s.Life < t.Steps[n-1].Life {
		return // a process wrote it after another one had taken over the run, so it rolls nothing back
	}
	s.Number = s.Updates + 1
	if s.Updates == 1 && s.After == "" {
		s.Number = 1 // no batch came before the update, so it has only loaded the first weights
	}
	if n := len(t.Steps); n > 0 {
		last := t.Steps[n-1]
		s.Number = last.Number
		// Batches between the same two weight updates are one step of the training.
		if last.Life != s.Life || last.Updates != s.Updates || last.Version != s.Version {
			s.Number++
		}
		// The trainer has started again or loaded a checkpoint. If it was at step 7 and goes on from step 5,
		// the trees of steps 6 and 7 are no longer in its weights.
		if last.Life != s.Life {
			t.rollBack(&s)
		}
	}
	// Counting the updates is only a guess. A trainer may make several steps with one batch, or begin at a checkpoint.
	if s.TrainerStep != nil {
		s.Number = *s.TrainerStep
	}
	for _, tree := range s.Taken {
		t.Uses[tree] = dataset.Use{Step: s.Number}
	}
	for tree, why := range s.Dropped {
		t.Uses[tree] = dataset.Use{Step: s.Number, Dropped: why}
		if why == RolledBack {
			t.Uses[tree] = dataset.Use{RolledBack: true}
		}
	}
	t.Steps = append(t.Steps, s)
}

// rollBack lets the first step of a life take the place of the steps after its checkpoint. If the checkpoint
// names no batch, as in older runs, those are the steps from the one with the same version on.
func (t *Training) rollBack(first *Step) {
	// i is the first step that is rolled back.
	i := 1 + slices.IndexFunc(t.Steps, func(old Step) bool { return slices.Contains(old.Taken, first.After) })
	if i == 0 {
		i = slices.IndexFunc(t.Steps, func(old Step) bool { return old.Version == first.Version })
	}
	if i < 0 || i == len(t.Steps) {
		return
	}
	for _, old := range t.Steps[i:] {
		for _, tree := range slices.AppendSeq(slices.Clip(old.Taken), maps.Keys(old.Dropped)) {
			use := t.Uses[tree]
			use.RolledBack = true
			t.Uses[tree] = use
		}
	}
	first.Number = t.Steps[i].Number
	t.Steps = t.Steps[:i]
}
