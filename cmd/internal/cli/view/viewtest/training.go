package viewtest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// TrainingRun describes a run that the plug-in of a trainer has written. All such runs have the same ids, as two runs
// of one job can. A rollout of step 5 in train-2 asks "Step 5 of train-2."
type TrainingRun struct {
	// Name is that of its folder, and also the id in its origin.
	Name string
	// First and Last are its steps.
	First, Last int
	// After is the name of the run that its origin names. With Old it has no origin, as in releases up to 0.8.
	After string
	Old   bool
	// Reward is that of each rollout.
	Reward float64
	// Groups is the number of groups in a batch, and Size that of the rollouts in a group. Default: 1 and 2.
	Groups, Size int
	// Waiting is the number of groups that no batch has got.
	Waiting int
	// Metrics are further metrics of each batch.
	Metrics map[string]float64
	// Evaluated are the steps with an evaluation. Its two rollouts have the reward of the run.
	Evaluated []int
	// Edit is that of [Run], and ShardBytes too.
	Edit       func(task int, t *dataset.Tree)
	ShardBytes int
}

// TrainingID is the id of these runs.
const TrainingID = "aaaaaaaaaa"

// Write writes the run into the output folder of a training. The folder appears at once with all its files.
func (r TrainingRun) Write(out string) error {
	dir := filepath.Join(out, "."+r.Name)
	groups, size := cmp.Or(r.Groups, 1), cmp.Or(r.Size, 2)
	var trees []rollout.TreeID
	rows := Run{
		ID: TrainingID, Tasks: (r.Last-r.First+1)*groups + r.Waiting, Size: size, Driven: true, ShardBytes: r.ShardBytes,
		Reward: func(int, int) float64 { return r.Reward },
		Text: func(task, member int) [4]string {
			return [4]string{fmt.Sprintf("Step %d of %s.", r.First+task/groups, r.Name), "I call.", "3", fmt.Sprintf("Answer %d of %s.", member, r.Name)}
		},
		Refuse: func(_, member int) bool { return member == 0 },
		Edit: func(task int, t *dataset.Tree) {
			trees = append(trees, t.ID)
			if r.Edit != nil {
				r.Edit(task, t)
			}
		},
	}
	if err := rows.Write(dir); err != nil {
		return err
	}
	metrics := map[string]float64{"reward/mean": r.Reward, "reward/mean_with_dropped": r.Reward, "env/score": r.Reward, "rollouts": float64(groups * size)}
	maps.Copy(metrics, r.Metrics)
	for i := range r.Last - r.First + 1 {
		step := rundir.Step{
			Updates: i, Version: rollout.PolicyVersion(strconv.Itoa(r.First + i - 1)), TrainerStep: new(r.First + i),
			Taken: trees[i*groups : (i+1)*groups], Metrics: metrics,
		}
		if err := step.AppendTo(dir, 0); err != nil {
			return err
		}
	}
	if err := cmp.Or(r.writeOrigin(dir), r.writeEvaluations(out, dir)); err != nil {
		return err
	}
	return os.Rename(dir, filepath.Join(out, r.Name))
}

func (r TrainingRun) number() string { return r.Name[len("train-"):] }

func (r TrainingRun) writeOrigin(dir string) error {
	if r.Old {
		return nil
	}
	began, err := strconv.ParseFloat(r.number(), 64)
	if err != nil {
		return err
	}
	text, err := json.Marshal(rundir.Origin{ID: r.Name, Began: began, Step: r.First - 1, After: r.After})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "origin.json"), text, 0o600)
}

// writeEvaluations writes one run with the rollouts of all evaluations.
func (r TrainingRun) writeEvaluations(out, dir string) error {
	if len(r.Evaluated) == 0 {
		return nil
	}
	name := "eval-" + r.number()
	for i, step := range r.Evaluated {
		e := rundir.Evaluation{
			TrainerStep: &step, Set: "eval", Tasks: "1 task of eval", Run: "../" + name, Draws: [2]int{rundir.Epochs + i, rundir.Epochs + i},
			Above: 0.5, Success: new(0.0), MeanReward: &r.Reward, Scored: 2,
		}
		if r.Reward > e.Above {
			e.Success = new(1.0)
		}
		if err := e.AppendTo(dir, 0); err != nil {
			return err
		}
	}
	return Run{
		ID: "eeeeeeeeee", Tasks: len(r.Evaluated), Size: 2, Driven: true,
		Reward: func(int, int) float64 { return r.Reward },
		Text: func(task, _ int) [4]string {
			return [4]string{"Held out.", "I call.", "3", fmt.Sprintf("Evaluated at %d in %s.", r.Evaluated[task], r.Name)}
		},
		Edit: func(task int, t *dataset.Tree) {
			t.Task.ID = "held-out"
			t.Task.Draw = rundir.Epochs + task
		},
	}.Write(filepath.Join(out, name))
}
