package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"

	"focus/dataset"
	"focus/dataset/taskfile"
	"focus/internal/batch/rundir"
	"focus/internal/config"
	"focus/internal/resume/replies"
)

// MayChange reports whether a key may have another value when the run is resumed. The dataset may
// have moved too, because the hash of its tasks says whether they are the same.
func (p *Plan) MayChange(key string) bool {
	if p.AnyCredit && strings.HasPrefix(key, "credit") {
		return true // an evaluation chooses its own estimator, and another release may have chosen another one
	}
	return p.Mode.mayChangeOnResume(key) || config.Free(p.Config, key, p.registry.sections())
}

// Resume prepares the plan to continue the run in dir. It refuses another job, and an unfinished run with
// other rules, unless it is a training. If the run is complete, it returns its summary and there is nothing to do.
// Without a run in dir it does nothing, and the plan starts one.
func (p *Plan) Resume(dir string) (*Summary, error) {
	if rundir.Running(dir) {
		return nil, fmt.Errorf("output %s: %w", dir, rundir.ErrBusy)
	}
	old, err := rundir.Read(dir)
	// A manifest without run.json is a damaged run, which a new one must not overwrite.
	if errors.Is(err, fs.ErrNotExist) && FileOrFolder(filepath.Join(dir, dataset.ManifestName)) == nil {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("resume %s: read %s: %w", dir, rundir.RunName, err)
	}
	if old.Driven && !p.Driven() {
		return nil, fmt.Errorf("resume %s: a trainer has started this run, so only a trainer can continue it: choose another folder for this job", dir)
	}
	if !old.Driven && p.Driven() {
		return nil, fmt.Errorf("resume %s: no trainer has started this run, so a trainer cannot continue it: choose another folder for the training", dir)
	}
	if err := CheckRules(dir); err != nil && !old.Driven && !rundir.IsComplete(dir) {
		return nil, err
	}
	if changed := p.changesSince(old.Config, p.Sources(), p.mayChangeAtResume); len(changed) > 0 {
		fix := "Use the job of the run"
		if old.Driven {
			fix += ", or go on from the trainer's state in a new output folder"
		}
		return nil, fmt.Errorf("resume %s: the run was started with another job: %s. %s", dir, strings.Join(changed, "; "), fix)
	}
	otherOnError := p.sameOnError(dir, old)
	// All training sequences of a run store the same job and the same run id, so a resumed run keeps the job that it
	// began with.
	p.JSON = old.Config
	p.resumed = dir
	p.predecessors = old.Predecessors
	// The weights are not computed again, because a search that asks a service could grow another made-up tree.
	p.rootWeights = old.RootWeights
	// The run of a trainer is never complete, because the trainer can ask for more.
	if old.Driven {
		return nil, p.keepTrainingFolder(dir, old)
	}
	run, err := dataset.Read(dir)
	if err != nil && !errors.Is(err, dataset.ErrNoRun) { // the process can have died before the first manifest
		return nil, fmt.Errorf("resume %s: %w", dir, err)
	}
	complete := err == nil && run.Manifest.State == dataset.StateComplete
	if !complete {
		p.keepLargeColumns(dir, manifestOf(dir, old))
		return nil, p.reuseAgain(dir, old)
	}
	if err := cmp.Or(otherOnError, p.sameFiles(dir, old)); err != nil {
		return nil, err
	}
	return p.summaryOfComplete(dir, old, run.Manifest)
}

// sameFiles refuses a job whose datasets have other tasks than the complete run in dir had.
func (p *Plan) sameFiles(dir string, old rundir.File) error {
	for i, s := range p.Sources() {
		if s.Config.Tasks.Path == nil {
			continue
		}
		set, err := s.openTasks(context.Background())
		if err != nil {
			continue // a complete run needs no dataset, so it may be gone
		}
		if err := errors.Join(s.sameTasks(dir, old, i, set), set.Close()); err != nil {
			return err
		}
	}
	return nil
}

// summaryOfComplete verifies the files of a complete run, and returns its summary.
func (p *Plan) summaryOfComplete(dir string, old rundir.File, m dataset.Manifest) (*Summary, error) {
	all, err := rundir.ReadCounts(m.Counts)
	if err != nil {
		return nil, err
	}
	report, err := dataset.Verify(dir)
	if err != nil {
		return nil, err
	}
	if !report.OK() {
		return nil, fmt.Errorf("resume %s: %w: the run is complete, but its files are not valid: %s", dir, dataset.ErrDamaged, report.Problems[0])
	}
	warnings, err := rundir.ReadWarnings(dir, old)
	if err != nil {
		return nil, err
	}
	before, _, err := rundir.LastProgress(dir)
	sum := &Summary{Progress: before, Written: all.Written, RunID: string(old.RunID), Dir: dir, Parser: old.Parser, Verified: report, Distills: p.distills()}
	sum.HasEpochs = p.hasEpochs()
	sum.Tally = all.Tally
	sum.setWarnings(p.notIgnored(warnings))
	return sum, err
}

func otherModel(dir, changed string) error {
	return fmt.Errorf("resume %s: the model is not that of the run: %s. Use the same one", dir, changed)
}

// describeDifferences names each part in which two models differ, such as the tokenizer, with the new and the old
// value.
func describeDifferences(all []replies.Difference) string {
	parts, changed := map[string]bool{}, []string{}
	for _, d := range all {
		if !parts[d.Part] {
			parts[d.Part] = true
			changed = append(changed, fmt.Sprintf("%s %s instead of %s", d.Part, cmp.Or(d.New, "not set"), cmp.Or(d.Old, "not set")))
		}
	}
	return strings.Join(changed, "; ")
}

// checkResume refuses to resume the run in dir if the tasks, the code, the teachers or the weights have changed since
// it began. In the run of a trainer it compares the tasks, the code, the tokenizer and the chat template, and then
// deletes the log of replies.
func (l *Live) checkResume(dir string, old rundir.File) error {
	for i, s := range l.Sources {
		if err := s.Plan.sameTasks(dir, old, i, s.Tasks); err != nil {
			return err
		}
	}
	if err := l.store.sameCode(dir, old, l.Code()); err != nil {
		return err
	}
	if old.Driven {
		return l.store.continuesDriven(dir, old)
	}
	if old.SolvedHash != l.Sources.solvedHash() {
		return fmt.Errorf("resume %s: tasks.start.from has other conversations than when the run was started. Restore them", dir)
	}
	if err := l.teachers.same(old.Teachers); err != nil {
		return fmt.Errorf("resume %s: %w", dir, err)
	}
	if changed := old.Policy.Weights.Changed(l.Model.Can.Description.Weights); changed != "" && !l.Model.hasLastWeights(dir) {
		return otherModel(dir, changed)
	}
	return nil
}

// checkSameRun refuses a complete run that was made with other tasks, code or weights. Without this check, the
// evaluation of a checkpoint that has overwritten an earlier one would return the result of the earlier checkpoint.
func (l *Live) checkSameRun(ctx context.Context, dir string) error {
	if err := l.describeRun(ctx, dir); err != nil {
		return err
	}
	log, err := l.store.openLog(dir)
	if err != nil {
		return err
	}
	return log.Close()
}

// compareCode opens the job, refuses it if its code has changed since the complete run in dir was made, and closes it
// again.
func (p *Plan) compareCode(ctx context.Context, dir string, stop <-chan struct{}) error {
	old, err := rundir.Read(dir)
	if err != nil || len(old.Code) == 0 {
		return err
	}
	p.fixedVariables = true // the run is complete, so no rollout would see the new values
	// The log of replies describes the policy, so the server is only needed if the log was deleted.
	if header, err := replies.HeaderIn(filepath.Join(dir, rundir.RepliesName)); err == nil {
		p.reused = &reused{dir: dir, run: old, header: header, replay: true}
	}
	l, err := p.openUnless(ctx, stop)
	if err != nil {
		return err
	}
	if err := l.store.sameCode(dir, old, l.Code()); err != nil {
		return &OutputError{errors.Join(err, l.Close())}
	}
	return l.Close()
}

// sameTasks refuses tasks that differ from the tasks which source number i had in the run in dir.
func (p *Plan) sameTasks(dir string, old rundir.File, i int, now TaskSet) error {
	if sums := strings.Fields(old.TasksSHA256); i >= len(sums) || now.Fingerprint() == sums[i] {
		return nil
	}
	from := "of the environment"
	if path := p.Config.Tasks.Path.String(); path != "" {
		from = "in " + path
	}
	how := "their rows are different"
	if rows := old.Tasks / p.Config.Tasks.epochs(); p.Source == "" && rows != now.Len() {
		how = fmt.Sprintf("there are %d instead of %d", now.Len(), rows)
	}
	fix := "Restore them"
	if set, ok := now.(*taskfile.Set); ok && set.RowsWithPictures() != nil {
		fix += ", or set tasks.ignore_media: true if the run has used them without their images"
	}
	return fmt.Errorf("resume %s: the tasks %s are not those of the run: %s. %s", dir, from, how, fix)
}

// Code returns the SHA-256 of the user's files that the job runs, by their paths.
func (l *Live) Code() map[string]string {
	all := map[string]string{}
	for _, s := range l.Sources {
		maps.Copy(all, s.Env.Abilities().Code)
		if s.Player != nil {
			maps.Copy(all, s.Player.Abilities().Code)
		}
		for _, r := range s.Rewards {
			maps.Copy(all, r.Code)
		}
	}
	maps.Copy(all, l.python.Files())
	return all
}
