package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
)

// checkResume refuses a --resume that would not find the runs of the evaluation.
func (o evalOptions) checkResume() error {
	if !o.resume {
		return nil
	}
	if o.out == "" {
		return errors.New("--resume needs --out, because an evaluation without it keeps no rollouts")
	}
	// The run of a single model is in the folder itself. Those of several are in 1, 2 and so on.
	other := filepath.Join(o.out, "1")
	if len(o.models) > 1 {
		other = o.out
	}
	if errors.Is(rundir.CheckOut(other), dataset.ErrHoldsRun) {
		return fmt.Errorf("resume %s: the evaluation was started with another number of --model. Name the same models, or choose another folder with --out", o.out)
	}
	return nil
}

// checkRules refuses to resume an unfinished evaluation that a release with other rules has begun. That holds also if
// the runs of some models are complete, because they could not be compared with the others.
func (o evalOptions) checkRules(evals []*evaluation) error {
	if !slices.ContainsFunc(evals, func(e *evaluation) bool { return !rundir.IsComplete(e.dir) }) {
		return nil
	}
	for _, e := range evals {
		err := job.CheckRules(e.dir)
		if other, ok := errors.AsType[*job.OtherRulesError](err); ok && len(evals) > 1 {
			other.Dir = o.out
			if other.Replies != "" {
				other.Replies = filepath.Dir(other.Replies)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reuseOf returns the run whose replies the model with an index uses again, or "".
func (o evalOptions) reuseOf(model int) string {
	if o.reuse == "" || len(o.models) <= 1 {
		return o.reuse
	}
	dir := filepath.Join(o.reuse, strconv.Itoa(model+1))
	if model > 0 && !job.HasReplies(dir) {
		return "" // the evaluation has stopped before this model
	}
	return dir
}

// checkOut refuses a folder that cannot take the run of one model.
func (o evalOptions) checkOut(dir string) error {
	err := rundir.CheckOut(dir)
	switch {
	case !errors.Is(err, dataset.ErrHoldsRun):
		return err
	case o.resume:
		return nil
	}
	return fmt.Errorf("--out %s: %w: choose another folder, or continue it with --resume", dir, dataset.ErrHoldsRun)
}

// advised replaces the advice of focus run, which names flags that eval does not have.
func (o evalOptions) advised(err error, sum job.Summary) error {
	switch {
	case errors.As(err, new(*engine.BrokenError)):
		return o.brokenAdvice().addTo(err)
	case o.out == "":
		return err
	case wrapsAny(err, job.ErrOtherCode, dataset.ErrDamaged, rundir.ErrNoManifest):
		return WithAdvice(err, "Restore it, or choose another folder with --out")
	case resumeHelps(sum, err) == blame.ResumeHelps:
		return WithAdvice(err, "When the cause has passed, the same command with --resume continues the evaluation")
	}
	return err
}

// repeatWarnings adds the kinds of warning that only an earlier process of the evaluation has given.
func (e *evaluation) repeatWarnings() {
	given := e.plan.Warnings.All()
	for _, w := range e.stored {
		if !slices.ContainsFunc(given, func(g notice.Warning) bool { return g.Code == w.Code }) {
			e.plan.Warnings.WarnEach(w.Code, w.Text)
		}
	}
}

// firstError ends a warning with an example. There is none if all errors came before a resume.
func firstError(text string) string {
	if text == "" {
		return ""
	}
	return ". The first error: " + text
}
