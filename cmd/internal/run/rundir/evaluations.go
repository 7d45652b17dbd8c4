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

const evaluationsName = "evaluations.jsonl"

// Evaluation is a line of evaluations.jsonl: what the weights of a training run reached on some tasks.
type Evaluation struct {
	// Life, Updates and Version are as in [Step]. After is a tree of the last batch, or empty if none is known.
	Life    int                   `json:"life"`
	Updates int                   `json:"updates"`
	Version rollout.PolicyVersion `json:"version"`
	After   rollout.TreeID        `json:"after,omitempty"`
	// Set is the same for evaluations that have the same tasks and the same threshold. Tasks describes them.
	Set   string `json:"set"`
	Tasks string `json:"tasks"`
	// Own says that the job can train on some of the tasks. Run is the folder with the rollouts, within the folder of
	// the training run.
	Own bool   `json:"own_tasks,omitempty"`
	Run string `json:"run,omitempty"`
	// Success is the share of the rollouts with a reward above the threshold Above. It is null if none has a reward.
	Above      float64  `json:"above"`
	Success    *float64 `json:"success"`
	StdErr     *float64 `json:"standard_error"`
	MeanReward *float64 `json:"mean_reward"`
	// Scored counts the rollouts with a reward, and NotCounted the others.
	Scored     int `json:"rollouts_scored"`
	NotCounted int `json:"rollouts_not_counted"`
	// Step counts the steps that have trained the weights. [ReadEvaluations] sets it.
	Step int `json:"-"`
}

// AppendTo adds the evaluation to the run in dir, in one write. Call it from one goroutine at a time.
func (e Evaluation) AppendTo(dir string, sizeLimit SizeLimit) error {
	f := sizeLimit.log(dir, evaluationsName)
	return errors.Join(json.NewEncoder(f).Encode(e), f.Close())
}

// ReadEvaluations reads the evaluations of the run in dir, whose steps are t. It leaves out damaged lines,
// and the evaluations of weights that were rolled back.
func ReadEvaluations(dir string, t Training) ([]Evaluation, error) {
	text, err := os.ReadFile(filepath.Join(dir, evaluationsName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var all []Evaluation
	for line := range bytes.Lines(text) {
		var e Evaluation
		if json.Unmarshal(line, &e) != nil {
			continue
		}
		if step, kept := t.stepsBefore(e); kept {
			e.Step = step
			all = append(all, e)
		}
	}
	return all, err
}

// stepsBefore returns how many steps have trained the weights of an evaluation, and false if they were rolled back.
func (t Training) stepsBefore(e Evaluation) (int, bool) {
	// The batch of step 6 is sampled by the weights after 5 steps, whether it was taken before the evaluation or after it.
	next := slices.IndexFunc(t.Steps, func(s Step) bool { return s.Life == e.Life && s.Updates == e.Updates && s.Version == e.Version })
	if next >= 0 {
		return t.Steps[next].Number - 1, true
	}
	if last, known := t.Uses[e.After]; known {
		return last.Step, !last.RolledBack
	}
	if e.After != "" {
		return 0, false // output.max_mib has cost steps.jsonl that batch
	}
	// The trainer has started anew and has no batch yet, so only the version tells where it is.
	next = slices.IndexFunc(t.Steps, func(s Step) bool { return s.Version == e.Version })
	switch {
	case next >= 0:
		return t.Steps[next].Number - 1, true
	case e.Life == 0 || len(t.Steps) == 0:
		return 0, true
	}
	return t.Steps[len(t.Steps)-1].Number, true
}
