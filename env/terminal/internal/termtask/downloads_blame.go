package termtask

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/internal/client/downloads"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/sandbox"
	"focus/internal/text/lazyregexp"
)

// needs is what a task's trial run without the model has shown about its downloads. Requests are named by
// their keys in the download cache.
type needs struct {
	// proven says that a reference solution got the reward 1 with these downloads.
	proven bool
	// answered has the requests that succeeded in the trial run, and unneeded has the requests that failed there.
	answered, unneeded map[string]bool
	verifierHosts      []string
	// hosts has the hosts that answered in any phase of the trial run.
	hosts []string
	// namedHosts has the hosts of the addresses in the verifier's scripts. It is empty if the task has a reference
	// solution.
	namedHosts []string
}

// needsOf returns what a task's trial run has shown about its downloads. It returns the zero value until that run has
// passed.
func (r *Runner) needsOf(t *Task) needs {
	stored, _ := r.needs.Load(t.key)
	n, _ := stored.(needs)
	return n
}

// isNew reports whether a failed download may be temporary, and did not already fail in the trial run that passed. A
// failure from that run, as of a needless `apt-get update`, returns in each rollout. As an outage it would leave the
// task without any 0.
func (n needs) isNew(_ phase, f downloads.Failure) bool {
	if f.Cause == downloads.Missing {
		// apt and pip ask for files that may not exist. So status 404 counts only for a file that the task's trial run
		// got.
		return n.answered[f.Key]
	}
	return !f.Cause.Refusal() && !n.unneeded[f.Key]
}

// isOutage reports whether a failed download counts as an outage, in a sandbox where the model has acted. The model's
// code can ask for anything, also while the tests run it. So a failure counts only with a sign that the download could
// have worked.
func (n needs) isOutage(p phase, f downloads.Failure) bool {
	switch {
	case !n.isNew(p, f):
		return false
	case f.Cause == downloads.Storage || n.answered[f.Key]:
		// The disk of the host is full, or the cache has lost a file that the site gave in the task's trial run.
		return true
	case p == verifierPhase && slices.Contains(n.namedHosts, f.Host):
		// The verifier's own scripts name this host, so the model has not invented it. The trial run may just not have
		// reached the download, as after `[ -e /app/out ] || exit`.
		return true
	case f.Cause == downloads.Denied:
		// S3 sends status 403 for a file that does not exist, so this can be a typing error.
		return false
	case f.KnownSite:
		// The site has answered before, and does not answer now.
		return true
	case p == verifierPhase && n.proven:
		// The reference solution does not need this site, so the failure is no outage. Otherwise a wrong solution could
		// escape its 0 with `curl dead.example`.
		return false
	}
	// Nothing shows which sites a right solution needs. A host that cannot be reached at all is taken for one that the
	// model has invented.
	return f.Cause != downloads.Unreachable
}

// failedDownload is a download that has failed, with the phase of the task in which it failed.
type failedDownload struct {
	downloads.Failure
	phase phase
}

func (f failedDownload) Error() string {
	return fmt.Sprintf("a download of %s has failed: %v", f.phase, &f.Failure)
}

// failures returns the failed downloads for which counts returns true. A stalled download is a failure too.
func (tr *traffic) failures(counts func(phase, downloads.Failure) bool) (all []failedDownload) {
	for _, p := range tr.phases {
		for _, f := range slices.Concat(p.Failures, p.Stalled) {
			if counts(p.phase, f) {
				all = append(all, failedDownload{f, p.phase})
			}
		}
	}
	return all
}

func outage(format string, args ...any) error {
	return blame.Mark(blame.Outage, fmt.Errorf(format, args...))
}

// ModelOutage returns an outage if a download of the model has failed for no fault of its own.
func (r *Runner) ModelOutage(ctx context.Context, t *Task, box *sandbox.Box) error {
	tr := modelTraffic(box)
	for i := range tr.phases {
		tr.phases[i].Stalled = nil // a download in the background may still end well
	}
	return r.outageAfterModel(ctx, tr, r.needsOf(t))
}

// ModelStalled is like [Runner.ModelOutage], but also counts downloads that are still stalled. Call it after a command
// has reached its time limit, which a silent site can have caused.
func (r *Runner) ModelStalled(ctx context.Context, t *Task, box *sandbox.Box) error {
	return r.outageAfterModel(ctx, modelTraffic(box), r.needsOf(t))
}

// judgeDownloads runs the verifier of a rollout, and returns an outage in place of a score that a failed download
// may have lowered.
func (r *Runner) judgeDownloads(ctx context.Context, t *Task, box *sandbox.Box, verify func(*traffic) (report, error)) (report, error) {
	tr := t.endModelLink(box)
	got, err := verify(tr)
	if err != nil || got.solved() {
		return got, err
	}
	n := r.needsOf(t)
	if err := r.outageAfterModel(ctx, tr, n); err != nil {
		return report{}, err
	}
	for _, p := range tr.phases {
		if p.phase != verifierPhase {
			continue
		}
		for key, host := range p.Waited {
			if got.Reason != "" && n.answered[key] {
				// The cache had lost a file that the task's trial run downloaded, and fetching it again may have used
				// up the time of the tests.
				return report{}, outage("the verifier had to wait for %s, and %s", host, got.Reason)
			}
		}
		if i := slices.IndexFunc(p.Failures, func(f downloads.Failure) bool { return !n.unneeded[f.Key] }); i >= 0 {
			got.Notes = append(got.Notes, fmt.Sprintf("a download during the tests has failed, which is no outage: %v", &p.Failures[i]))
		}
	}
	return got, nil
}

// maxTrials is how often a task's trial run is tried while it fills the download cache.
const maxTrials = 3

// repeatTrial runs a task without the model on one edition of the download cache, several times if necessary. It leaves
// the downloads of the last try in tr. It never refuses the task because of a download that could work another time.
func (r *Runner) repeatTrial(ctx context.Context, t *Task, tr *traffic) (trial, error) {
	for played := 1; ; played++ {
		*tr = traffic{inTrial: true, repeated: played > 1, renewal: tr.renewal}
		result, err := r.playTrial(ctx, t, tr)
		refused := blame.Of(err) == blame.Refused
		if err != nil && !refused {
			return trial{}, err
		}
		proven := err == nil && t.solve != nil
		if !proven {
			if err := tr.outageOfTask(needs{}); err != nil {
				return trial{}, fmt.Errorf("%w. If that lasts, leave the task out", err)
			}
			if refusals := tr.refusals(); err == nil && refusals != "" {
				// Without a reference solution, nothing shows that a right solution gets 1 without the downloads that
				// were refused.
				return trial{}, unusable("%s", refusals)
			}
		}
		missing := tr.first(downloads.Missing)
		if err == nil && !proven && missing != "" {
			// If the verifier needs the missing file, each rollout would get 0. It may be a file that an old package
			// index names.
			err = unusable("the task has no reference solution to show that it works without this file")
		}
		if err == nil {
			return result, nil
		}
		// The wait for a cold cache can have used up a time limit. Each try finds more in the cache.
		waited := slices.ContainsFunc(tr.phases, func(p phaseReport) bool { return len(p.Waited) > 0 })
		// A cached status 404 can come from a mirror that was incomplete, so the next try asks the site again.
		mayChange := waited || missing != ""
		if mayChange && played < maxTrials && tr.refusals() == "" {
			continue
		}
		if slices.ContainsFunc(tr.phases, func(p phaseReport) bool { return p.Open }) {
			return trial{}, outage("a download did not end in time, and %v", err)
		}
		return trial{}, tr.nameRefusals(err)
	}
}

var urlHost = lazyregexp.New(`https?://([\w.-]+)`)

// learn records which downloads succeeded and which failed in a task's trial run that has passed.
func (r *Runner) learn(t *Task, tr *traffic) {
	n := needs{proven: t.solve != nil, answered: map[string]bool{}, unneeded: map[string]bool{}}
	for _, p := range tr.phases {
		for key, host := range p.Answered {
			n.answered[key] = true
			if !slices.Contains(n.hosts, host) {
				n.hosts = append(n.hosts, host)
			}
		}
		for _, f := range slices.Concat(p.Failures, p.Stalled) {
			n.unneeded[f.Key] = true
		}
		if p.phase == verifierPhase {
			n.verifierHosts = slices.Compact(slices.Sorted(maps.Values(p.Answered)))
		}
		if p.phase == referencePhase && len(p.Answered) > 0 && !t.modelDownloads(r.Host.Config) {
			r.Warnings.WarnEach(notice.TaskForm, "the reference solutions of some tasks download, and the model may not, so it may be unable to solve them. `sandbox.downloads: all` lets it")
		}
	}
	if !n.proven {
		for _, match := range urlHost.FindAllStringSubmatch(strings.Join(t.verifierScripts(), "\n"), -1) {
			n.namedHosts = append(n.namedHosts, strings.ToLower(match[1]))
		}
	}
	// A request that failed once and then succeeded was needed after all.
	maps.DeleteFunc(n.unneeded, func(key string, _ bool) bool { return n.answered[key] })
	if r.Host.CanDownload() {
		r.needs.Store(t.key, n)
	}
}

// refusals says which keys of the job have kept the task from its downloads. It is empty if none has.
func (tr *traffic) refusals() string {
	var sentences []string
	for _, c := range []struct {
		cause  downloads.Cause
		format string
	}{
		{downloads.Off, "%s asks for %s, and a sandbox has no network: set `sandbox.downloads: tests`, or `all` if the model may download too"},
		{downloads.NotListed, "%s asks for %s, which sandbox.hosts lacks"},
		{downloads.TooLarge, "%s asks %s for a file that is larger than sandbox.cache_gb"},
	} {
		if who, hosts := tr.failedFor(c.cause); who != "" {
			sentences = append(sentences, fmt.Sprintf(c.format, who, hosts))
		}
	}
	return strings.Join(sentences, "; ")
}

// failedFor returns the phase in which downloads have failed for a cause, and a list of their hosts.
func (tr *traffic) failedFor(cause downloads.Cause) (who phase, hosts string) {
	const most = 10
	var all []string
	for _, p := range tr.phases {
		for _, f := range p.Failures {
			if f.Cause != cause {
				continue
			}
			if who == "" {
				who = p.phase
			} else if who != p.phase {
				who = "the task"
			}
			all = append(all, f.Host)
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	if len(all) > most {
		all = append(all[:most], "more")
	}
	return who, strings.Join(all, ", ")
}

// nameRefusals adds to the error that refuses a task which downloads of the task have failed.
func (tr *traffic) nameRefusals(err error) error {
	if blame.Of(err) != blame.Refused {
		return err
	}
	if refusals := tr.refusals(); refusals != "" {
		return fmt.Errorf("%s. So %w", refusals, err)
	}
	if missing := tr.first(downloads.Missing); missing != "" {
		return fmt.Errorf("%s, and %w", missing, err)
	}
	if forbidden := tr.first(downloads.Forbidden); forbidden != "" {
		return fmt.Errorf("%s, and %w", forbidden, err)
	}
	return err
}

// first describes the first download that failed for this cause. It is empty if there is none.
func (tr *traffic) first(cause downloads.Cause) string {
	for _, p := range tr.phases {
		if i := slices.IndexFunc(p.Failures, func(f downloads.Failure) bool { return f.Cause == cause }); i >= 0 {
			return fmt.Sprintf("a request of %s has failed (%v)", p.phase, &p.Failures[i])
		}
	}
	return ""
}
