package job

import (
	"context"
	"fmt"
	"slices"

	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
)

// keptWarnings keeps the warnings in the folder of a run up to date, also across a resume.
type keptWarnings struct {
	// earlier has the warnings that earlier processes of a resumed run have stored.
	earlier []notice.Warning
	// written has the warnings that are in the folder of the run at present.
	written []notice.Warning
}

// read takes the warnings that earlier processes have stored with the run in dir.
func (k *keptWarnings) read(dir string, run rundir.File) (err error) {
	k.earlier, err = rundir.ReadWarnings(dir, run)
	k.written = k.earlier
	return err
}

// merge returns the earlier warnings that the job neither ignores nor has withdrawn, followed by the warnings that this
// process has given. Secrets are masked.
func (k *keptWarnings) merge(ctx context.Context, p *Plan) []notice.Warning {
	all := slices.DeleteFunc(p.notIgnored(k.earlier), p.Warnings.Withdraws)
	given := p.Warnings.All()
	if len(given) == 0 {
		return all // each report comes here, and the search for secrets reads all variables of the environment
	}
	for _, w := range notice.Scrubbed(given, secret.Of(p.Hiding(ctx)).Scrub) {
		// A warning that comes again after a resume replaces the stored one. The new one has newer counts, and has a
		// code even if an earlier release stored none.
		if at := slices.IndexFunc(all, w.Repeats); at >= 0 {
			all[at] = w
		} else {
			all = append(all, w)
		}
	}
	return all
}

// write stores the warnings with the run in dir, unless it has exactly these already.
func (k *keptWarnings) write(claim *rundir.Claim, dir string, all []notice.Warning) error {
	if slices.Equal(all, k.written) {
		return nil
	}
	if err := rundir.WriteWarnings(claim, dir, all); err != nil {
		return fmt.Errorf("write the warnings: %w", err)
	}
	k.written = all
	return nil
}

// Warnings returns the warnings of the run, also those from before a resume, without secrets.
func (l *Live) Warnings(ctx context.Context) []notice.Warning {
	l.Gather()
	return l.kept.merge(ctx, l.Plan)
}

// firstWarnings returns the texts of the warnings that run.json stores. It leaves out the warning about an unchecked
// cache, because run.json must not depend on the cache of this machine.
func (l *Live) firstWarnings(ctx context.Context) []string {
	return notice.Texts(slices.DeleteFunc(l.Warnings(ctx), func(w notice.Warning) bool { return w.Code == notice.CacheUnchecked }))
}

// StoreWarnings writes [Live.Warnings] to the folder of a run that has ended, if they have changed. Call it from one
// goroutine at a time.
func (l *Live) StoreWarnings(ctx context.Context, dir string) error {
	return l.kept.write(nil, dir, l.Warnings(ctx))
}

// storeLastWarnings adds the warnings that came while the job was closed to the run and its summary. An example is a
// rented sandbox that could not be deleted.
func (l *Live) storeLastWarnings(ctx context.Context, sum *Summary) error {
	if sum.Dir == "" {
		return nil // nothing was played
	}
	if err := l.StoreWarnings(ctx, sum.Dir); err != nil {
		return err
	}
	sum.setWarnings(l.kept.written)
	if fatal := l.Plan.Warnings.Err(); fatal != nil {
		return &RefusedError{fatal}
	}
	return nil
}

// notIgnored returns the stored warnings of a run, without the ones that the job's key `warnings` ignores.
func (p *Plan) notIgnored(stored []notice.Warning) []notice.Warning {
	return slices.DeleteFunc(slices.Clone(stored), func(w notice.Warning) bool { return p.Config.Warnings.Ignores(w.Code) })
}

// setWarnings sets the fields Notices and Warnings of a summary.
func (s *Summary) setWarnings(all []notice.Warning) {
	s.Warnings = notice.Texts(all)
	s.Notices = notice.WithoutSubjects(all)
}
