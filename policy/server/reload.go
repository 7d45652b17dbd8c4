package server

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// restarted returns the replicas that answer, and that a restart has cost the trainer's weights. Once a request waits,
// it also returns those that another job has handed back. It asks each replica that gets no work, because one that has
// lost its adapter is down, and nothing else reads its label.
func (wl *weightLoader) restarted(ctx context.Context) []*replica {
	if wl.served.newest.Load().training == nil {
		return nil
	}
	idle := slices.DeleteFunc(wl.fleet.ownReplicas(), wl.fleet.works)
	wl.fleet.read(func(l *ledger) {
		idle = slices.DeleteFunc(idle, func(r *replica) bool { return r.recovery.sick || r.recovery.reload != nil || l.isBehind(r) })
	})
	lost := make([]bool, len(idle))
	var asking sync.WaitGroup
	for i, r := range idle {
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, wl.fleet.answerLimit(r))
			defer cancel()
			s, err := wl.tracker.observer.readState(ctx, r)
			if err != nil {
				return
			}
			wl.fleet.change(func(l *ledger) {
				// While this job is idle, a third one may be about to use a server that was handed back.
				w := l.served.newest.Load()
				lost[i] = l.hasRestarted(r, s) || w.handedBack(s) && w.awaited
				if lost[i] {
					l.record(r, s) // so the label of the reload does not look like that of another training
				}
			})
		})
	}
	asking.Wait()
	var found []*replica
	for i, r := range idle {
		if lost[i] {
			found = append(found, r)
		}
	}
	return found
}

// restartedURLs implements [policy.Backend.Restarted].
func (wl *weightLoader) restartedURLs(ctx context.Context) (urls []string) {
	for _, r := range wl.nextToReload(ctx) {
		urls = append(urls, r.conn.Name)
	}
	return urls
}

// nextToReload returns the replicas that the next call of [weightLoader.reload] is about.
func (wl *weightLoader) nextToReload(ctx context.Context) []*replica {
	var ended *reloadRun
	var due []*replica
	wl.fleet.read(func(l *ledger) { ended, due = l.endedReload(), l.dueForReload() })
	if ended != nil && wl.canReload() {
		return ended.replicas
	}
	if found := wl.restarted(ctx); len(found) > 0 || len(due) == 0 || !wl.canReload() {
		return found
	}
	return due
}

// canReload reports whether the folder of the newest weights still has them. If not, a replica that is behind waits
// for the next update. The check reads files, so a failure is remembered.
func (wl *weightLoader) canReload() bool {
	w := wl.served.newest.Load()
	var unchanged func() error
	wl.fleet.read(func(*ledger) { unchanged = w.unchanged })
	if unchanged != nil && unchanged() == nil {
		return true
	}
	wl.fleet.change(func(*ledger) { w.unchanged = nil })
	return false
}

// isBehind reports whether a replica was left out of the last checkpoint, and has not got it since.
func (l *ledger) isBehind(r *replica) bool {
	return r.recovery.behind && l.served.newest.Load().proofFor(r) == ""
}

// dueForReload returns the replicas that have missed the last checkpoint, and may get a reload now.
func (l *ledger) dueForReload() []*replica {
	// If another training has taken some of the servers, it may have updated these too.
	if l.served.newest.Load().unchanged == nil || slices.ContainsFunc(l.listed(), func(r *replica) bool { return r.takenOver }) {
		return nil
	}
	return slices.DeleteFunc(l.listed(), func(r *replica) bool {
		return !l.isBehind(r) || r.recovery.reload != nil || time.Now().Before(r.recovery.nextTry)
	})
}

// hasRestarted reports whether s is the state of a process that lacks the trainer's weights, and to which nobody has
// given any. A mark or a name shows that somebody has: another training, a trainer that sends its next weights before
// its pause, or a load that has failed. Such weights are not replaced before the next update.
func (l *ledger) hasRestarted(r *replica, s observedState) bool {
	if r.takenOver {
		// The other training reloads its own weights. If both did, one's label could end up on the other's weights.
		return false
	}
	return !l.served.newest.Load().proofFor(r).holds(s) && s.Mark == "" && !r.hasTrainerName(s)
}

// errReloading is the result of a call of reload that has left its work to the background.
var errReloading = blame.Mark(blame.Gone, errors.New("no server has loaded the weights again yet"))

// reload implements [policy.Backend.Reload]. It finishes a reload that has ended in the background, or else begins
// those that are due. It waits only for replicas that have restarted.
func (wl *weightLoader) reload(ctx context.Context, folder string, unchanged func() error) error {
	wl.updating.Lock()
	defer wl.updating.Unlock()
	w := wl.served.newest.Load()
	if w.training == nil || !w.training.Loaded {
		return errors.New("the policy has not loaded its present weights itself")
	}
	var ended *reloadRun
	var due []*replica
	wl.fleet.read(func(l *ledger) { ended, due = l.endedReload(), l.dueForReload() })
	if ended != nil {
		return wl.finishReload(ctx, ended)
	}
	u, err := wl.newUpdate(folder, rollout.PolicyVersion(w.name))
	if err != nil {
		return err
	}
	if wl.mixedKinds && (u.Checkpoint.Adapter || wl.served.common.Load().Adapter != "") {
		return errors.New("the training may have changed both the adapter and its base model, and the last checkpoint has only one of them")
	}
	u.Unchanged = unchanged
	// Each sick replica has a reload of its own, because any of them may hang.
	for _, r := range due {
		wl.startReload(ctx, u, []*replica{r})
	}
	return wl.reloadRestarted(ctx, u)
}

// reloadRestarted gives the checkpoint of u to the replicas that have restarted. If that takes far longer than the last
// update did, they count as sick, and go on in the background.
func (wl *weightLoader) reloadRestarted(ctx context.Context, u update.Update) error {
	var errs []error
	var reloading []*replica
	for _, r := range wl.restarted(ctx) {
		if err := wl.tracker.checkStartedAsBefore(ctx, r, u.Checkpoint.Folder); err != nil {
			errs = append(errs, wl.tracker.prober.withAddress(r, err))
			continue
		}
		reloading = append(reloading, r)
	}
	if len(reloading) == 0 {
		return cmp.Or(errors.Join(errs...), errReloading)
	}
	run := wl.startReload(ctx, u, reloading)
	select {
	case <-run.done:
	case <-time.After(update.Patience(wl.lastTook)):
	}
	wl.fleet.change(func(l *ledger) {
		for _, r := range reloading {
			// Nobody waits for a load that is still running, so the next update must leave that replica out.
			if !run.hasEnded() || wl.fleet.lateLoads.Has(r.conn.Name) {
				l.expel(r)
				r.recovery.behind = true
			}
		}
	})
	if !run.hasEnded() {
		return cmp.Or(errors.Join(errs...), errReloading)
	}
	return errors.Join(append(errs, wl.finishReload(ctx, run))...)
}

// noteKind records whether a checkpoint that is about to become the newest is an adapter. The caller holds the lock.
func (wl *weightLoader) noteKind(c *checkpoint.Checkpoint) {
	if before := wl.served.newest.Load().training; before.Update != "" {
		wl.mixedKinds = wl.mixedKinds || !before.Loaded || wl.lastWasAdapter != c.Adapter
	}
	wl.lastWasAdapter = c.Adapter
}

// adoptReloaded gives a proof to each replica that has loaded the newest weights again. labels has their verified
// labels, by address.
func (l *ledger) adoptReloaded(labels map[string]update.Label) {
	old := l.served.newest.Load()
	// The update gets a new id, and with it a new cache salt. A server that has restarted quickly may have computed
	// prompts with its first weights under the old salt, and a cache outside the server would still have them.
	t := &policy.Training{Update: update.NewMark(), Loaded: true, Proofs: maps.Clone(old.training.Proofs)}
	w := &weights{label: old.label, name: old.name, training: t, files: old.files, step: old.step, unchanged: old.unchanged}
	for _, r := range l.replicas {
		if label, ok := labels[r.conn.Name]; ok {
			r.atUpdate = &observedState{Label: label}
			r.record(*r.atUpdate, w)
			r.takenOver = false
			r.recovery = recovery{sitsOut: r.recovery.sitsOut, penalty: r.recovery.penalty}
			t.Proofs[r.conn.Name] = byMark + label.Mark
		}
	}
	l.adopt(w)
}

// checkStartedAsBefore returns an error if a replica was started with a folder that it has never had, and that is not
// the checkpoint. A trainer can update weights by such a restart, and name them in a later pause. That name must not go
// to older weights that were loaded over them.
func (u *updateTracker) checkStartedAsBefore(ctx context.Context, r *replica, folder string) error {
	s := r.probeResult.Load()
	if !s.showsRoot() {
		return nil
	}
	root, err := dialect.Root(ctx, r.conn, s.id.Model)
	if err != nil {
		return err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if root == "" || root == folder || len(u.roots[r]) == 0 || slices.Contains(u.roots[r], root) {
		return nil
	}
	return errors.New("was started with another folder than before, " + root + ", which may have newer weights; start it as before")
}

// noteRoots records the folder with which each replica was started, as far as its probe has shown one.
func (u *updateTracker) noteRoots(all []*replica) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.roots == nil {
		u.roots = map[*replica][]string{}
	}
	for _, r := range all {
		if root := r.probeResult.Load().id.Root; root != "" && len(u.roots[r]) == 0 {
			u.roots[r] = []string{root}
		}
	}
}

// showsRoot reports whether a server names the folder with which it was started.
func (s *probeResult) showsRoot() bool {
	return !s.Router && !s.id.Dialect.Renames && s.id.Adapter == ""
}
