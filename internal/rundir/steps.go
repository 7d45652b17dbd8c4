package rundir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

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

// AppendTo adds the step to the run in dir, in one write. Call it from one goroutine at a time.
func (s Step) AppendTo(dir string, room Room) error {
	f := room.log(dir, stepsName)
	return errors.Join(json.NewEncoder(f).Encode(s), f.Close())
}

// Steps returns the batches of a training without those that were rolled back: a life that begins with
// an earlier version replaces the steps from that version on. It skips lines that are damaged.
func Steps(dir string) (steps []Step, err error) {
	text, err := os.ReadFile(filepath.Join(dir, stepsName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range bytes.Lines(text) {
		var s Step
		if json.Unmarshal(line, &s) != nil {
			continue
		}
		if n := len(steps); n > 0 && steps[n-1].Life != s.Life {
			if i := slices.IndexFunc(steps, func(old Step) bool { return old.Version == s.Version }); i >= 0 {
				steps = steps[:i]
			}
		}
		steps = append(steps, s)
	}
	return steps, err
}
