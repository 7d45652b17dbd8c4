package server

import (
	"cmp"
	"fmt"
	"slices"

	"focus/internal/fault/notice"
	"focus/policy"
	update "focus/policy/internal/weights"
)

// beginTraining makes the weights with which a training begins the newest. name is what the trainer calls them, and
// label is what the servers call them. marked has the state of each replica that has answered and was given its first
// label.
func (l *ledger) beginTraining(t *policy.Training, name, label string, marked map[*replica]observedState) {
	for r, s := range marked {
		if t.Everyone == "" && s.Name == label && !fromEarlierTraining(s, name) {
			l.recordProof(t, r, r.bestProof(s))
		}
	}
	name = cmp.Or(name, l.served.newest.Load().name)
	l.adoptTrained(&weights{label: cmp.Or(name, label), name: name, training: t}, marked)
}

// recordAtPause stores the state of a replica at the start of a pause under the weights w. It reports whether the process
// can be recognised after the pause without a new mark.
func (l *ledger) recordAtPause(r *replica, s observedState, w *weights) bool {
	r.record(s, w)
	// The process has a mark from an earlier pause, or a name from the trainer. A restart would lose either.
	return s.Trained || s.Mark == "" && r.hasTrainerName(s)
}

// adoptTrainerUpdate makes name the newest weights, and gives a proof to each process that can have taken them. earlier
// and states have the answers of the replicas before and after the update. hasNewFolder has the replicas that the trainer
// has restarted with a new checkpoint.
func (l *ledger) adoptTrainerUpdate(name string, t *policy.Training, earlier, states map[*replica]observedState, hasNewFolder map[*replica]bool) {
	// A server that did not answer before the update, or has restarted since, may not have got the weights.
	updated := map[*replica]observedState{}
	for r, now := range states {
		was, answered := earlier[r]
		if hasNewFolder[r] || answered && r.couldTakeUpdate(was, now, name) {
			updated[r] = now
		}
	}
	// If the trainer has named one server "step-4", one that still says "step-3" has missed the update. If the trainer
	// has named no server, all these processes count as updated.
	given := givenName(earlier, updated, name)
	for r, s := range updated {
		if given == "" || s.Name == given {
			l.recordProof(t, r, r.bestProof(s))
		}
	}
	if len(states) == 0 {
		// No server answers, so the trainer is probably starting all of them with the new weights. Those
		// that can give no real proof keep the trainer's word, or they would never get work.
		for r, was := range earlier {
			if pr := r.bestProof(was); pr.weak() && !r.belongsToOwner {
				l.recordProof(t, r, pr)
			}
		}
	}
	l.adoptTrained(&weights{label: name, name: name, training: t}, states)
}

// couldTakeUpdate reports whether a replica can have taken the trainer's update. That is so if it is the same process
// as before the update, or if the trainer has given it a name since. The caller holds the fleet's lock.
func (r *replica) couldTakeUpdate(was, now observedState, version string) bool {
	gotName := r.hasTrainerName(now) && now.Name != was.Name
	if was.started != "" && now.started != "" {
		// After a certain restart, a new name is not enough: the server may have been started with "step-1".
		// It must have the name of this very update.
		return !was.restarted(now) || gotName && now.Name == version
	}
	// A trainer that sets a name overwrites the mark. So a new name counts, although the old proof is gone.
	return gotName || r.bestProof(was).holds(now)
}

// givenName returns the name that the trainer has given to the new weights on its servers, or "". A server that shows
// another name has missed the update. The caller holds the fleet's lock.
func givenName(earlier, updated map[*replica]observedState, version string) string {
	var names []string
	for r, now := range updated {
		was := earlier[r]
		if r.atUpdate != nil {
			was = *r.atUpdate // the trainer may have sent the weights before the pause
		}
		if now.Name != was.Name && r.hasTrainerName(now) {
			names = append(names, now.Name)
		}
	}
	if slices.Contains(names, version) {
		return version
	}
	// The trainer's names need not be its versions. Of "v9" and "v10", the higher number is the new one.
	slices.Sort(names)
	given := ""
	for _, name := range names {
		if olderThan(given, name) {
			given = name
		}
	}
	return given
}

// adoptLoaded makes w the newest weights, after this policy has loaded them itself into the replicas of tried. labels has
// the verified label of each server that took them, by its address. The other servers get no proof.
func (l *ledger) adoptLoaded(w *weights, tried []*replica, labels map[string]update.Label) {
	t := &policy.Training{Update: update.NewMark(), Loaded: true, Proofs: map[string]string{}}
	w.training = t
	states := map[*replica]observedState{}
	for _, r := range l.replicas {
		if label, ok := labels[r.conn.Name]; ok {
			states[r] = observedState{Label: label}
			t.Proofs[r.conn.Name] = byMark + label.Mark
		}
	}
	l.adoptTrained(w, states)
	for _, r := range tried {
		if _, loaded := states[r]; !loaded {
			l.expel(r)
		}
	}
}

// adoptTrained makes the trainer's weights w the newest. states has what each replica that answered has said at this
// update.
func (l *ledger) adoptTrained(w *weights, states map[*replica]observedState) {
	for _, r := range l.replicas {
		r.atUpdate = nil
		r.takenOver = false
		if _, ok := w.training.Proofs[r.conn.Name]; !ok && !r.left {
			// The empty proof holds for no process. It tells a worker that this server is its owner's.
			w.training.Proofs[r.conn.Name] = ""
		}
	}
	for r, s := range states {
		r.atUpdate = &s
		r.record(s, w)
	}
	w.step = l.served.newest.Load().step + 1
	l.adopt(w)
	l.countUpdate(w)
}

// recordProof stores how to recognise the process of a replica that has the trainer's weights. It warns once if that
// is only the trainer's word.
func (l *ledger) recordProof(t *policy.Training, r *replica, pr proof) {
	t.Proofs[r.conn.Name] = string(pr)
	if pr.weak() {
		warnOfNoProof(l.warnings, r)
	}
}

// warnIfUnproven warns if a replica that answers gets no work, because nothing proves that it has the trainer's
// weights.
func (l *ledger) warnIfUnproven(r *replica) {
	w := l.served.newest.Load()
	if w.training == nil || r.belongsToOwner {
		return
	}
	if c := r.recovery; c.sick || c.behind || c.reload != nil {
		return // the update or the reload says what has happened
	}
	if w.training.Loaded && l.hasRestarted(r, r.observed) {
		return // the job reloads the weights, and says how that has ended
	}
	if err := w.unproven(r); err != nil {
		l.warnings.WarnEach(notice.ServerUnused, fmt.Sprintf("server %s %v", r.conn.Name, err))
	}
}
