package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"focus/cmd/internal/cli/evaluate"
	"focus/cmd/internal/training/jobapi"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// evaluationLine returns what a training run keeps of an evaluation that its trainer has asked for.
func evaluationLine(report evaluate.Report, asked jobapi.Evaluation) rundir.Evaluation {
	r := report.Results[0]
	var problems []string
	for _, t := range r.Tasks {
		problems = append(problems, t.Source+"/"+t.Problem)
	}
	slices.Sort(problems)
	e := rundir.Evaluation{
		Set:   rollout.DeriveID("evaluation", fmt.Sprint(report.Above), strings.Join(problems, "\n")),
		Tasks: report.Played, Above: report.Above, MeanReward: r.MeanReward, Scored: r.Scored, NotCounted: r.Unscored + r.Failed,
	}
	e.Run = filepath.Base(filepath.Dir(report.Run)) + "/" + filepath.Base(report.Run)
	if asked.Rows != nil {
		// The report names the temporary file of these rows.
		e.Tasks = fmt.Sprintf("%d tasks that the trainer gave", len(r.Tasks))
		if asked.Source != "" {
			e.Tasks += " for the source " + asked.Source
		}
	}
	if r.Success != nil {
		e.Success, e.StdErr = &r.Success.Value, r.Success.StdErr
	}
	return e
}
