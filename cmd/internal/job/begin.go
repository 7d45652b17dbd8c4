package job

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/internal/batch/wiring"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/host/release"
)

// begin starts a run in the locked output folder, or resumes the run that is there. An earlier process may have died
// between any two of the steps of this function.
func (l *Live) begin(ctx context.Context, o Options) (r *running, err error) {
	if err := prepareFolder(l.Claim, o); err != nil {
		return nil, err
	}
	l.sandboxes.Hide(o.Out)
	l.sandboxes.Hide(l.store.predecessors...)
	if err := l.Sources.keepSessions(ctx, o.Out); err != nil {
		return nil, err
	}
	r = &running{live: l, Options: o}
	if err := l.Model.restoreWeights(ctx, o.Out); err != nil {
		return nil, err
	}
	if err := l.describeRun(ctx, o.Out); err != nil {
		return nil, err
	}
	r.metadata, err = l.metadata()
	if err != nil {
		return nil, err
	}
	r.log, err = l.store.continueLog(o.Out)
	if err != nil {
		return nil, err
	}
	r.log.UsePictures(l.Pictures())
	r.files, err = l.store.openFiles(o.Out, r.metadata)
	if err != nil {
		return nil, errors.Join(err, r.log.Close())
	}
	r.files.Bookmark = r.log.Bookmark
	for _, lost := range r.log.Lost() {
		l.Plan.Warnings.WarnEach(notice.RepliesLost, lost.String())
	}
	printed := secret.Log(ctx, rundir.Printed(o.Out, l.Plan.Config.Output.SizeLimit()))
	l.python.LogTo(printed)
	l.closers.addForLast(printed.Close)
	r.adviser = l.newAdviser(tally.TotalsFrom(r.files.Counts.Tally))
	r.started = time.Now()
	return r, nil
}

// prepareFolder deletes or refuses a run that is in the output folder, unless it is resumed.
func prepareFolder(claim *rundir.Claim, o Options) error {
	switch {
	case o.Replace:
		return rundir.Delete(claim, o.Out)
	case o.Resume:
		return nil
	}
	return rundir.CheckOut(o.Out)
}

// describeRun writes run.json for a new run. If the folder has a run already, describeRun refuses a job that cannot
// resume it.
func (l *Live) describeRun(ctx context.Context, dir string) error {
	old, err := rundir.Read(dir)
	if err == nil {
		err = l.kept.read(dir, old)
		if err := cmp.Or(l.checkResume(dir, old), err); err != nil {
			return err
		}
		return l.restamp(dir, old)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	p := l.Plan
	f := rundir.File{
		FormatVersion: p.Config.Output.LargeColumns.Format(), RunID: p.RunID(), Name: p.Config.Name, Seed: p.Config.Seed,
		Config: p.JSON, Policy: l.Model.Can.Description, Parser: l.Parser, Tasks: l.Schedule.Planned, TasksSHA256: l.Sources.fingerprint(),
		Driven: p.Driven(), Code: l.Code(), SolvedHash: l.Sources.solvedHash(), Warnings: l.firstWarnings(ctx), Version: release.Version(), Teachers: l.teachers.described,
	}
	f.Rules = rundir.Rules
	f.Predecessors = p.predecessors
	f.RootWeights = l.Sources.rootWeights(p.rootWeights)
	if p.reused != nil {
		f.Reused = p.reused.run.RunID
		f.ReusedDir, err = filepath.Abs(p.reused.dir)
		if err != nil {
			return err
		}
	}
	return f.Write(l.store.files(), dir)
}

// metadata returns the metadata of every file of the run.
func (l *Live) metadata() (dataset.Metadata, error) {
	p := l.Plan
	e := l.Algorithm.Estimate
	params, err := json.Marshal(wiring.EstimatorParams{ID: e.ID, Options: e.Options, Fold: e.Fold})
	if err != nil {
		return dataset.Metadata{}, fmt.Errorf("write the parameters of estimator %s: %w", p.Config.Credit.Kind, err)
	}
	strategy, err := p.searchKeys()
	if err != nil {
		return dataset.Metadata{}, err
	}
	return dataset.Metadata{
		RunID: p.RunID(), Config: p.JSON, Strategy: l.Algorithm.Strategy.Name, StrategyParams: strategy,
		TokenizerSHA256: l.Model.Can.Description.TokenizerHash, TemplateSHA256: l.Model.Can.Description.TemplateHash, Model: l.Model.Can.Description.Model,
		Estimator: cmp.Or(l.Algorithm.Estimate.ID, p.Config.Credit.Kind), EstimatorParams: params, Rules: rundir.Rules,
	}, nil
}
