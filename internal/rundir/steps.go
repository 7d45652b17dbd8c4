package rundir

import (
	"encoding/json"
	"errors"
	"path/filepath"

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
}

// AppendTo adds the step to the run in dir, in one write.
func (s Step) AppendTo(dir string) error {
	f := &lateFile{path: filepath.Join(dir, stepsName)}
	return errors.Join(json.NewEncoder(f).Encode(s), f.Close())
}
