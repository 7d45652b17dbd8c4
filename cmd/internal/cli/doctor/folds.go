package doctor

import (
	"context"
	"fmt"

	"focus/cmd/internal/job"
	"focus/internal/fault/notice"
	"focus/policy"
)

// examineFolds reports on the folds of the first tasks. If those show none, it forces one in a second run in dir.
// So the rewards of the report stay those of the real job.
func (r *Rehearsal) examineFolds(ctx context.Context, l *job.Live, sum job.Summary, dir string, o RehearsalOptions) {
	// In a list, one manager may have masked results, while the one that writes notes has not acted.
	hasSeenAll := hasAskedForNotes(sum) || sum.Folds.Count > 0 && l.Sources.Compactors() <= 1
	if hasSeenAll {
		r.Findings = append(r.Findings, foldFinding(l, sum))
		return
	}
	if l.Sources.Compactors() == 0 || anyFailed(r.Findings) {
		return
	}
	o.Step("running a task with a forced fold")
	forced, can, err := playForcedFold(ctx, dir, o)
	if err != nil {
		r.fail("folds", "with a forced fold: "+err.Error(), "")
		return
	}
	for _, w := range forced.Notices {
		if w.Code == notice.FoldBad || w.Code == notice.FoldCut || w.Code == notice.RolloutFailed {
			l.Plan.Warnings.Add(w)
		}
	}
	if forced.Folds.Count == 0 && !hasAskedForNotes(forced) {
		r.Findings = append(r.Findings, Finding{
			Name: "folds", Value: "not tried: the rollouts ended before a second reply, or the context manager changed nothing",
			Advice: "name a longer task with --set tasks=FILE, or lower the manager's own threshold", Unproven: true,
		})
		return
	}
	f := foldFinding(l, forced)
	f.Value = "forced without a trigger: " + f.Value
	r.Findings = append(r.Findings, f)
	r.showRollout(ctx, forced.Dir, can)
}

func hasAskedForNotes(sum job.Summary) bool { return sum.Notes.Count > 0 || sum.EndedAtFold() > 0 }

// playForcedFold plays one task of each source.
func playForcedFold(ctx context.Context, dir string, o RehearsalOptions) (sum job.Summary, can policy.Abilities, err error) {
	plan, err := o.Load()
	if err != nil {
		return sum, can, err
	}
	adapt(plan)
	plan.ForcesFolds = true
	opened := func(l *job.Live) error {
		can = l.Model.Can
		if o.Checkpoint == "" {
			return nil
		}
		return o.LoadWeights(ctx, l.Model.Policy, o.weights(), func(string) {}) // a local engine has not kept them
	}
	sum, err = plan.Run(ctx, job.Options{Out: dir, Report: o.Report, MaxTasks: len(plan.Sources()), Opened: opened})
	return sum, can, err
}

// foldFinding fails if most notes are bad. Any bad fold stands after the verdict.
func foldFinding(l *job.Live, sum job.Summary) Finding {
	f := Finding{Name: "folds"}
	switch notes := sum.Notes; {
	case notes.Bad() > 0:
		f.Value = notes.BadText()
		f.Advice = l.Sources.FoldAdvice()
		// A job may train the model to write notes, and then begins with bad ones on purpose.
		f.Failed = 2*notes.Bad() > notes.Count && !l.Plan.Config.Warnings.Ignores(notice.FoldBad)
		f.Unproven = !f.Failed
	case sum.EndedAtFold() > 0:
		f.Value = fmt.Sprintf("%d of %d rollouts ended at a fold", sum.EndedAtFold(), sum.Finished)
		f.Advice = "read the rollout and the warnings above"
		f.Unproven = true
	case notes.Count > 0:
		f.Value = fmt.Sprintf("%d with notes, of which none is empty, a call, a refusal or the request again", notes.Count)
		f.Advice = "read below whether the notes keep the facts that the task needs"
	default:
		f.Value = fmt.Sprintf("%d without notes of the model", sum.Folds.Count)
	}
	return f
}
