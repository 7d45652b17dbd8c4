package weights

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// The history has the slowest load of the last update as loadStep. medianLoad is the least median of any update, so
// neither one odd replica nor one slow update changes it.
const (
	loadStep   = "the load"
	medianLoad = "the median load"
)

const (
	// maxSpeedup is how many times as fast as usual a real load can be, with the files in the page cache.
	maxSpeedup = 50
	// shortestFirstLoad is the least time of a real load if nothing else is known about it.
	shortestFirstLoad = time.Second
)

// load gives the checkpoint and its label to the paused replicas.
func (u *Update) load(ctx context.Context, all []*replica, withHead string) {
	took := pacedStep{
		what:    loadStep,
		usual:   u.usualTime(loadStep),
		run:     func(r *replica, ctx context.Context) error { return r.loadAndLabel(ctx, withHead) },
		wasDone: (*replica).seemsLoaded,
	}.on(ctx, all)
	if loaded := withoutError(all); len(loaded) > 0 {
		slices.SortFunc(loaded, func(a, b *replica) int { return cmp.Compare(a.loadTook, b.loadTook) })
		median := loaded[len(loaded)/2].loadTook
		if least, ok := u.History.took[medianLoad]; !ok || median < least {
			u.History.noteTime(medianLoad, median)
		}
		u.History.noteTime(loadStep, took)
		u.History.glimpse = u.glimpse
	}
}

// seemsLoaded reports whether a replica that has answered the load shows a sign of having done it. The best sign that
// it can give decides: its checksums, or else its logprobs and its time, or else its time alone.
func (r *replica) seemsLoaded(ctx context.Context) bool {
	u := r.update
	if r.err != nil {
		return false // an earlier call could not pause it again
	}
	if u.usesChecksums() {
		limited, cancel := context.WithTimeout(ctx, Patience(u.usualTime(checksumStep)))
		defer cancel()
		r.sumsAfter = r.readChecksums(limited)
		if r.sumsAfter != nil {
			return r.checksumsShowLoad() || u.changesNothing()
		}
		if r.sumsBefore != nil || limited.Err() != nil {
			return false
		}
	}
	if r.loadTook < u.usualTime(medianLoad)/maxSpeedup {
		return false
	}
	if u.changesNothing() {
		return true // a step that changes nothing leaves the logprobs alone, and the replica has its weights in any case
	}
	if len(r.ranks) > 0 && len(r.ranks[0].earlier()) > 0 {
		return r.logprobsShowLoad(ctx)
	}
	_, hasLoadedBefore := u.History.took[loadStep]
	return hasLoadedBefore || r.loadTook >= shortestFirstLoad
}

// changesNothing reports whether the checkpoint seems to have the weights that the servers had before.
func (u *Update) changesNothing() bool { return u.glimpse != "" && u.glimpse == u.History.glimpse }

// checksumsShowLoad reports whether a replica's checksums have changed, or are those of the checkpoint.
func (r *replica) checksumsShowLoad() bool {
	digests := r.update.Checkpoint.Digests()
	return !slices.ContainsFunc(copiesOf(r), func(c weightsCopy) bool {
		equal, other := c.after.matches(digests)
		isProven := equal > 0 && other == 0
		return !isProven && (c.before == nil || c.unchanged())
	})
}

// logprobsShowLoad reports whether the logprobs of each rank have changed. A paused server gives none, so it resumes
// the replica for one request. The update still holds the job's requests back.
func (r *replica) logprobsShowLoad(ctx context.Context) bool {
	if unchanged := r.update.Unchanged; unchanged != nil && unchanged() != nil {
		return true // mixed weights must not sample, and the update fails on all replicas, so none is worth waiting for
	}
	limited, cancel := context.WithTimeout(ctx, Patience(r.loadTook))
	defer cancel()
	err := r.wakeAndResume(limited)
	if err == nil {
		err = r.predictAfter(limited)
	}
	r.err = r.pause(ctx)
	return err == nil && r.err == nil && !slices.ContainsFunc(r.ranks, (*rank).unchanged)
}
