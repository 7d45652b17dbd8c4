package server

import (
	"maps"
	"slices"

	"focus/policy"
)

// lineage returns all that is known about the weights of the servers, for a worker or for a policy that is opened
// later.
func (l *ledger) lineage() policy.Lineage {
	first, w := l.served.common.Load(), l.served.newest.Load()
	lineage := policy.Lineage{
		First:  policy.Labelled{Label: first.Weights, Logprobs: first.Loaded.Logprobs},
		Newest: policy.Labelled{Label: w.label},
		Name:   w.name,
		Missed: map[string]string{},
	}
	if w.first {
		lineage.Newest = lineage.First
	}
	if w.training != nil {
		lineage.Training = new(*w.training)
		lineage.Training.Proofs = maps.Clone(w.training.Proofs)
		lineage.Training.Adapter = l.served.namedAdapter()
	}
	for _, r := range l.replicas {
		if r.missedUpdate {
			lineage.Missed[r.conn.Name] = r.observed.Name
		}
		if lineage.Training != nil && r.pictureCache.stale() {
			lineage.Training.KeepPictures = append(lineage.Training.KeepPictures, r.conn.Name)
		}
	}
	return lineage
}

// inherit takes over what an earlier policy without a trainer has learned about the weights. It checks each replica
// like one that returns after an outage.
func (l *ledger) inherit(lineage policy.Lineage) {
	first := *l.served.common.Load()
	w := l.newestAfter(lineage)
	first.Weights = lineage.First.Label
	first.Loaded.Logprobs = lineage.First.Logprobs
	l.served.common.Store(&first)
	l.labels = map[string]bool{lineage.First.Label: true, lineage.Newest.Label: true}
	l.adopt(w)
	for _, r := range l.replicas {
		label, missed := lineage.Missed[r.conn.Name]
		if r.down == nil {
			r.down = l.served.checkCompatible(r.probeResult.Load())
		} else if missed {
			r.observed.Name = label // without its old label, the return of this replica would count as an update
		}
		r.missedUpdate = missed && r.observed.Name == label
	}
}

// newestAfter returns the weights that count as the newest after a lineage is inherited. They are the lineage's own,
// unless the probe has found that the servers have moved on.
func (l *ledger) newestAfter(lineage policy.Lineage) *weights {
	probed := l.served.newest.Load().label
	stillServed := slices.ContainsFunc(l.replicas, func(r *replica) bool { return r.down == nil && r.observed.Name == lineage.Newest.Label })
	restarted := probed == "" || probed == lineage.First.Label
	switch {
	case stillServed:
		// The lineage holds, and servers with other labels are stale.
	case probed == lineage.Name:
		// The servers have got the user's name as their label since.
		return &weights{label: probed, name: lineage.Name}
	case !restarted && !l.served.common.Load().NamesWeights:
		// These servers show a label only in replies, so the earlier policy may not have seen the label of its last
		// update.
		return &weights{label: probed, name: lineage.Name}
	case lineage.Name == "", !restarted && !olderThan(probed, lineage.Newest.Label):
		// The user has named no weights, or the servers have gone on from v2 to v3. Their own label is never a
		// wrong version.
		return &weights{label: probed}
	}
	// If no server has these weights, all have restarted or gone back. They stay stale, so that replies of old
	// weights do not get the user's name for the new ones.
	return &weights{label: lineage.Newest.Label, name: lineage.Name, first: len(lineage.Newest.Logprobs) > 0}
}

// addWorkerProofs adds to the owner's training t the proofs of the servers that only this worker lists, and notes which
// replicas belong to the owner. name is the trainer's name for the present weights, states has the answers of the
// replicas, and before are the weights that the worker knew until this call.
func (l *ledger) addWorkerProofs(t *policy.Training, name string, states map[*replica]observedState, before *weights) {
	ownersProofs := slices.Collect(maps.Values(t.Proofs))
	joins := before.training == nil
	for _, r := range l.replicas {
		_, r.belongsToOwner = t.Proofs[r.conn.Name]
		s, answered := states[r]
		if r.belongsToOwner || !answered {
			continue
		}
		pr := r.bestProof(s)
		// Only one process has a mark. So this is a server of the owner under another address, such as localhost.
		r.belongsToOwner = s.Mark != "" && slices.Contains(ownersProofs, string(pr))

		// The trainer's name counts if it is not left from earlier: the server had another one at the last update, or
		// this worker is just joining the training and no training has marked the server.
		nameIsNew := joins && !s.Trained || r.atUpdate != nil && r.atUpdate.Name != s.Name
		named := s.Name != "" && s.Name == name && nameIsNew

		// A worker that joins has not seen the past of its servers. It believes the trainer if the server can
		// give no proof anyway, or if there was no update yet. It never does so if the owner has loaded the
		// weights, because then only the owner's servers have them.
		mayBelieve := joins && !t.Loaded && t.Everyone == ""
		believed := mayBelieve && (pr.weak() || t.Update == "" && !fromEarlierTraining(s, name))

		if r.belongsToOwner || named || believed {
			l.recordProof(t, r, pr)
		}
	}
}

// mayHave returns the replicas of a worker that may have the weights of the owner's training t. It leaves out those
// that the owner's update has not reached, and sick ones if others work, because they may not answer.
func (l *ledger) mayHave(t *policy.Training) []*replica {
	return slices.DeleteFunc(l.listed(), func(r *replica) bool {
		pr, isOwners := t.Proofs[r.conn.Name]
		return isOwners && pr == "" && t.Everyone == "" || r.recovery.sick && l.pool.Len() > 0
	})
}

// followProofs takes over the proofs of the owner's training t, whose update the worker knows already.
func (l *ledger) followProofs(t *policy.Training) {
	for url, pr := range t.Proofs {
		if !proof(pr).weak() { // the worker may have seen the restart that ends a weak proof
			l.served.newest.Load().training.Proofs[url] = pr
		}
	}
}

// inherit implements [policy.Backend.Inherit]. It takes over what another policy has learned about the weights of
// the servers.
func (u *updateTracker) inherit(lineage policy.Lineage) {
	if lineage.Training != nil {
		u.followOwner(lineage)
		return
	}
	u.fleet.change(func(l *ledger) { l.inherit(lineage) })
}

// followOwner makes a worker take over what the owner of a training knows about the weights. If the owner does not
// list a server, the worker recognises it by its mark, or else finds a proof for it by itself.
func (u *updateTracker) followOwner(lineage policy.Lineage) {
	before := u.served.newest.Load()
	if before.training != nil && before.training.Update != "" && before.training.Update == lineage.Training.Update {
		// The weights are the same, but the owner may have expelled a replica since.
		u.fleet.change(func(l *ledger) { l.followProofs(lineage.Training) })
		return
	}
	if lineage.Training.Adapter != "" {
		_ = u.switchAdapter(lineage.Training.Adapter) // a request that finds no server reports the cause
	}
	u.flusher.inheritPictureCaches(lineage.Training)
	t := *lineage.Training
	t.KeepPictures = nil // the ledger makes this list anew from the replicas for each lineage
	t.Proofs = map[string]string{}
	maps.Copy(t.Proofs, lineage.Training.Proofs)
	joins := before.training == nil
	// If the trainer has sent the weights itself, it may also have sent them to servers that only this worker has.
	// Those servers get their proofs in the same way as the owner's servers.
	trainerUpdated := !joins && !t.Loaded && t.Update != ""
	var asked []*replica
	u.fleet.read(func(l *ledger) { asked = l.mayHave(&t) })
	states := u.observer.observeAll(u.background.ctx, asked, u.observer.readState)
	u.fleet.change(func(l *ledger) {
		l.addWorkerProofs(&t, lineage.Name, states, before)
		if !trainerUpdated {
			l.adoptTrained(&weights{label: lineage.Newest.Label, name: lineage.Name, training: &t}, states)
		}
	})
	if trainerUpdated {
		u.adoptTrainerUpdate(lineage.Name, &t)
	}
}
