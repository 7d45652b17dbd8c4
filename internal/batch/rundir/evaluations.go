package rundir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"focus/internal/text/lazyregexp"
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
	// TrainerStep is the trainer's own count of the steps that have trained the weights. A plug-in writes it in place
	// of Life, Updates and After.
	TrainerStep *int `json:"trainer_step,omitempty"`
	// Set is the same for evaluations that have the same tasks and the same threshold. Tasks describes them.
	Set   string `json:"set"`
	Tasks string `json:"tasks"`
	// Own says that the job can train on some of the tasks. Run is the folder with the rollouts, relative to the folder
	// of the training run.
	Own bool   `json:"own_tasks,omitempty"`
	Run string `json:"run,omitempty"`
	// Draws has the first and the last draw of the evaluation, if its run can also have other evaluations.
	Draws [2]int `json:"draws,omitzero"`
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
	// Number is the line of the file, from 1. [ReadEvaluations] sets it.
	Number int `json:"-"`
}

// evaluationRun matches the folders that [Evaluation].Run may name: those of [EvaluationRuns], and the runs of a
// plug-in beside the training's. A run can come from anybody, so it must not lead to any other folder.
var evaluationRun = lazyregexp.New(`^(` + evaluationsFolder + `/[0-9]+|\.\./(eval|val)(-[^/\\]+)?-[0-9]+)$`)

// IsEvaluationName reports whether a plug-in gives this name to a run with its evaluations.
func IsEvaluationName(name string) bool { return evaluationRun.MatchString("../" + name) }

// Folder returns the folder with the rollouts of an evaluation of the run in dir. It returns false if they are not
// kept, or no longer.
func (e Evaluation) Folder(dir string) (string, bool) {
	dir, err := filepath.EvalSymlinks(dir) // the runs of a plug-in are beside the folder, and not beside a link to it
	if err != nil || !evaluationRun.MatchString(e.Run) {
		return "", false
	}
	folder := filepath.Join(dir, e.Run)
	if resolved, err := filepath.EvalSymlinks(folder); err != nil || resolved != folder {
		return "", false
	}
	_, err = os.Stat(filepath.Join(folder, RunName))
	return folder, err == nil
}

// SharesRun reports whether the run with its rollouts can also have other evaluations.
func (e Evaluation) SharesRun() bool { return e.Draws != [2]int{} }

// HasDraw reports whether a group of that run belongs to the evaluation.
func (e Evaluation) HasDraw(draw int) bool {
	return !e.SharesRun() || draw >= e.Draws[0] && draw <= e.Draws[1]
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
	number := 0
	for line := range bytes.Lines(text) {
		number++
		e := Evaluation{Number: number}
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
	if e.TrainerStep != nil {
		return *e.TrainerStep, true
	}
	// The batch of step 6 is sampled by the weights after 5 steps, whether it was taken before the evaluation or after it.
	next := slices.IndexFunc(t.Steps, func(s Step) bool { return s.Life == e.Life && s.Updates == e.Updates && s.Version == e.Version })
	if next >= 0 {
		return t.Steps[next].Number - 1, true
	}
	if last := slices.IndexFunc(t.Steps, func(s Step) bool { return slices.Contains(s.Taken, e.After) }); last >= 0 {
		return t.Steps[last].Number, true
	}
	if e.After != "" {
		return 0, false // that batch was rolled back, or output.max_mib has cost steps.jsonl its line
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
