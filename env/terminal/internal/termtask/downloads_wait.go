package termtask

import (
	"context"
	"errors"
	"slices"

	"focus/internal/client/downloads"
	"focus/internal/fault/blame"
)

// This file decides which failed downloads a job waits for. A job waits for a download that has the verdict Gone, and
// stops if the wait is in vain. So the model must not be able to cause that verdict. Any other failure that counts is
// an Outage, which is only tried again a few times.

// outageOfTask returns an outage if a download has failed in phases without the model, where the task has chosen all
// addresses. Only a failure for which [needs.isNew] is true counts. Without one, it returns nil.
func (tr *traffic) outageOfTask(n needs) error {
	failed := tr.failures(n.isNew)
	return withVerdict(failed, slices.IndexFunc(failed, func(f failedDownload) bool { return f.Down() }))
}

// outageAfterModel returns an outage if a download has failed for no fault of the model, in phases in which the model's
// code can have run. Otherwise it returns nil.
func (r *Runner) outageAfterModel(ctx context.Context, tr *traffic, n needs) error {
	failed := tr.failures(n.isOutage)
	asked := map[string]bool{}
	return withVerdict(failed, slices.IndexFunc(failed, func(f failedDownload) bool {
		switch {
		case !f.Down():
			return false
		case n.answered[f.Key]:
			return true // the task's trial run has made this very request
		case !f.KnownSite || !r.namesHost(n, f.Host) || asked[f.Host]:
			return false
		}
		// The model can have chosen a path that always fails, such as /status/503. So focus tests the site with a path
		// of its own.
		asked[f.Host] = true
		return r.Host.SiteIsDown(ctx, f.Failure)
	}))
}

// namesHost reports whether the task or the job, and not the model, has chosen a host. A pattern such as *.example.org
// does not count, because the model still chooses.
func (r *Runner) namesHost(n needs, host string) bool {
	return slices.Contains(n.hosts, host) || slices.Contains(n.namedHosts, host) || downloads.Hosts(r.Host.Hosts).Names(host)
}

// withVerdict returns the failed download at the index awaited as an error for which the job waits. If awaited is -1,
// it returns the first failed download as an outage, or nil.
func withVerdict(failed []failedDownload, awaited int) error {
	switch {
	case awaited >= 0:
		return blame.Mark(blame.Gone, failed[awaited])
	case len(failed) > 0:
		return blame.Mark(blame.Outage, failed[0])
	}
	return nil
}

// awaitSites calls start again while a site is down. A site that has never answered is waited for once, and does
// not stop the job: one task of an old data set can name a domain that no longer exists.
func (r *Runner) awaitSites(ctx context.Context, start func() error) error {
	err := blame.Await(ctx, func() error {
		err := start()
		if _, dead := r.deadHosts.Load(unknownHostIn(err)); dead {
			return blame.Mark(blame.Outage, err)
		}
		return err
	})
	if host := unknownHostIn(err); host != "" && errors.Is(err, blame.ErrStillGone) {
		r.deadHosts.Store(host, true)
		return outage("%v", err) // drop ErrStillGone, which would stop the job
	}
	return err
}

// unknownHostIn returns the host of a failed download if its site has never answered, and otherwise "".
func unknownHostIn(err error) string {
	if f, ok := errors.AsType[failedDownload](err); ok && !f.KnownSite {
		return f.Host
	}
	return ""
}
