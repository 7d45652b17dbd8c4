package job

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/rundir"
	"focus/cmd/internal/run/tally"
	"focus/dataset"
	"focus/internal/notice"
	"focus/internal/replies"
	"focus/internal/secret"
)

// begin starts a run in the locked folder, or continues the one that is there. The process may have
// died between any two of these steps.
func (l *Live) begin(ctx context.Context, o Options) (r *running, err error) {
	if err := prepareFolder(o); err != nil {
		return nil, err
	}
	l.sandboxes.Hide(o.Out)
	l.sandboxes.Hide(l.predecessors...)
	if err := l.keepSessions(ctx, o.Out); err != nil {
		return nil, err
	}
	r = &running{live: l, Options: o}
	if err := l.restoreWeights(ctx, o.Out); err != nil {
		return nil, err
	}
	if err := l.describeRun(ctx, o.Out); err != nil {
		return nil, err
	}
	r.metadata, err = l.metadata()
	if err != nil {
		return nil, err
	}
	r.log, err = l.openLog(o.Out)
	if err != nil {
		return nil, err
	}
	r.files, err = l.openFiles(o.Out, r.metadata)
	if err != nil {
		return nil, errors.Join(err, r.log.Close())
	}
	for _, lost := range r.log.Lost() {
		l.Plan.Warnings.WarnEach(notice.RepliesLost, lost.String())
	}
	printed := secret.Log(ctx, rundir.Printed(o.Out, l.Plan.Config.Output.SizeLimit()))
	l.python.LogTo(printed)
	l.closers = slices.Insert(l.closers, 0, printed.Close) // it is closed last
	r.count = tally.TotalsFrom(r.files.Counts.Tally)
	r.started = time.Now()
	return r, nil
}

// prepareFolder deletes or refuses a run that is in the output folder, unless it is resumed.
func prepareFolder(o Options) error {
	switch {
	case o.Replace:
		return rundir.Delete(o.Out)
	case o.Resume:
		return nil
	}
	return rundir.CheckOut(o.Out)
}

// keepSessions lets the environments note their open sessions in a folder, and close those that are left there.
func (l *Live) keepSessions(ctx context.Context, out string) error {
	for i, s := range l.Sources {
		leases := s.Env.Abilities().Leases
		if leases == nil {
			continue
		}
		dir := filepath.Join(out, rundir.SessionsName)
		if s.Plan.Source != "" {
			dir = filepath.Join(dir, strconv.Itoa(i))
		}
		if err := leases(ctx, dir); err != nil {
			return err
		}
	}
	return nil
}

// describeRun writes run.json, or compares the job with the one that is there.
func (l *Live) describeRun(ctx context.Context, dir string) error {
	old, err := rundir.Read(dir)
	if err == nil {
		l.kept.earlier, err = rundir.ReadWarnings(dir, old)
		l.kept.written = l.kept.earlier
		return cmp.Or(l.continues(dir, old), err)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	p := l.Plan
	f := rundir.File{
		FormatVersion: p.Config.Output.LargeColumns.Format(), RunID: p.RunID(), Name: p.Config.Name, Seed: p.Config.Seed,
		Config: p.JSON, Policy: l.Can.Description, Parser: l.Parser, Tasks: l.Planned, TasksSHA256: l.fingerprint(),
		Driven: p.Driven(), Code: l.Code(), SolvedHash: l.solvedHash(), Warnings: l.firstWarnings(ctx), Version: Version(), Teachers: l.teachers,
	}
	f.Rules = p.Rules
	f.Predecessors = p.predecessors
	f.RootWeights = l.rootWeights()
	if p.reused != nil {
		f.Reused = p.reused.run.RunID
		f.ReusedOnlyReplies = true
		f.ReusedDir, err = filepath.Abs(p.reused.dir)
		if err != nil {
			return err
		}
	}
	return f.Write(l.disk, dir)
}

// openLog opens the log of replies. It refuses another model than the one in the log.
func (l *Live) openLog(dir string) (*replies.Log, error) {
	var older []string
	for _, run := range l.predecessors {
		older = append(older, filepath.Join(run, rundir.RepliesName))
	}
	// If two logs answer a request, the later one wins. So the run that the user has named comes last.
	if r := l.Plan.reused; r != nil {
		older = append(older, filepath.Join(r.dir, rundir.RepliesName))
	}
	log, err := replies.Open(filepath.Join(dir, rundir.RepliesName), engine.HeaderOf(l.Policy), older...)
	if err != nil {
		return nil, err
	}
	log.SameMethods = l.Plan.reusesDecisions()
	if l.Plan.Driven() {
		log.RotateBytes = l.Plan.Config.Output.SizeLimit().Replies()
	}
	if l.disk != nil {
		log.Create = func(path string) (io.WriteCloser, error) { return l.disk.Create(path) }
	}
	// The log names the weights of the start. If `focus weights` has given the run others since, those are no other model.
	updated := func(d replies.Difference) bool { return d.Part == "weights" && l.hasLastWeights(dir) }
	if changed := describe(slices.DeleteFunc(slices.Clone(log.Differences()), updated)); changed != "" {
		return nil, errors.Join(otherModel(dir, changed), log.Close())
	}
	return log, nil
}

func (l *Live) openFiles(dir string, md dataset.Metadata) (*rundir.Files, error) {
	o := l.Plan.Config.Output
	return rundir.Open(dataset.Config{
		Dir: dir, Metadata: md, BatchRows: o.BatchRows, BatchBytes: o.BatchMiB << 20, ShardBytes: o.ShardMiB << 20, FS: l.disk,
		Compression: o.Compression, LargeColumns: o.LargeColumns, ForgetTrees: l.Plan.Driven(),
	}, o.SizeLimit())
}

// metadata returns the metadata of every file of the run.
func (l *Live) metadata() (dataset.Metadata, error) {
	p := l.Plan
	params, err := json.Marshal(l.Estimate)
	if err != nil {
		return dataset.Metadata{}, fmt.Errorf("write the parameters of estimator %s: %w", p.Config.Credit.Kind, err)
	}
	strategy, err := p.registry.Strategies.JSON(p.Config.Search)
	if err != nil {
		return dataset.Metadata{}, err
	}
	return dataset.Metadata{
		RunID: p.RunID(), Config: p.JSON, Strategy: l.Strategy.Name, StrategyParams: strategy,
		TokenizerSHA256: l.Can.Description.TokenizerHash, TemplateSHA256: l.Can.Description.TemplateHash, Model: l.Can.Description.Model,
		Estimator: cmp.Or(l.Estimate.ID, p.Config.Credit.Kind), EstimatorParams: params,
	}, nil
}
