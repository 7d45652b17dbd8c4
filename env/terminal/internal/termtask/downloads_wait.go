package termtask

import (
	"context"
	"errors"
	"slices"

	"focus/internal/blame"
	"focus/internal/downloads"
)

// A job waits for a download that has the verdict Gone, and stops if the wait is in vain. So the model must not be
// able to cause that verdict. Any other failure that counts is an Outage, which is only tried again a few times.

// outageOfTask returns the error of phases in which the task has chosen all addresses, or nil.
func (tr *traffic) outageOfTask(n needs) error {
	failed := tr.failures(n.isNew)
	return withVerdict(failed, slices.IndexFunc(failed, func(f failedDownload) bool { return f.Down() }))
}

// outageAfterModel returns the error of phases in which code of the model can have run, or nil.
func (r *Runner) outageAfterModel(ctx context.Context, tr *traffic, n needs) error {
	failed := tr.failures(n.isOutage)
	asked := map[string]bool{}
	return withVerdict(failed, slices.IndexFunc(failed, func(f failedDownload) bool {
		switch {
		case !f.Down():
			return false
		case n.answered[f.Key]:
			return true // the trial has made this very request
		case !f.KnownSite || !r.namesHost(n, f.Host) || asked[f.Host]:
			return false
		}
		// The model can have chosen the path, such as /status/503. So focus asks for one of its own.
		asked[f.Host] = true
		return r.Host.SiteIsDown(ctx, f.Failure)
	}))
}

// namesHost reports whether the task or the job has chosen a host. With *.example.org the model still chooses.
func (r *Runner) namesHost(n needs, host string) bool {
	return slices.Contains(n.hosts, host) || slices.Contains(n.namedHosts, host) || downloads.Hosts(r.Host.Hosts).Names(host)
}

// withVerdict returns the failure that is worth a wait, or else the first one. awaited is its index, or -1.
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
		return outage("%v", err) // without ErrStillGone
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
