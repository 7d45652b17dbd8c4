package server

import (
	"context"
	"time"

	update "focus/policy/internal/weights"
)

// handBackLimit is how long a server that does not answer can delay the end of a job.
const handBackLimit = 2 * time.Second

// handBack writes into the labels of its servers that this job has ended, and which files it has loaded. A job with the
// same checkpoint can then take them back. It must not do so earlier: this job's trainer could still send weights, and
// those would count for both jobs.
func (wl *weightLoader) handBack() {
	if !wl.updating.TryLock() {
		return // an update is changing the servers
	}
	defer wl.updating.Unlock()
	w := wl.served.newest.Load()
	// With mixed kinds, a reload of the last checkpoint would leave an adapter or a base model of this job in place.
	if w.files == "" || wl.mixedKinds {
		return
	}
	if wl.guard != nil && wl.guard() != nil {
		return // the servers belong to another process now
	}
	ctx, cancel := context.WithTimeout(context.Background(), handBackLimit)
	defer cancel()
	ob := wl.tracker.observer
	ob.observeAll(ctx, wl.fleet.workingReplicas(), func(ctx context.Context, r *replica) (observedState, error) {
		s, err := ob.readState(ctx, r)
		if err != nil {
			return s, err
		}
		ours := false
		wl.fleet.read(func(*ledger) { ours = w.proofFor(r).holds(s) })
		if !ours {
			return s, nil
		}
		s, _, err = ob.relabel(ctx, r, s, update.Label{Name: s.Name, Mark: w.files.NewMark(), Trained: true})
		return s, err
	})
}

// handedBack reports whether s is the state of a process that another job has handed back, after it had loaded these
// files under this name. A job for an evaluation does that. The label is no proof, so the process needs a reload.
func (w *weights) handedBack(s observedState) bool {
	return s.Name == w.label && w.files.Marked(s.Label)
}
