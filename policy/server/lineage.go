package server

import (
	"maps"
	"slices"

	"focus/policy"
)

// lineage implements [policy.Abilities.Lineage].
func (p *Policy) lineage() policy.Lineage {
	p.mu.Lock()
	defer p.mu.Unlock()
	first, w := p.server.Load(), p.weights.Load()
	l := policy.Lineage{
		First:  policy.Labelled{Label: first.Weights, Logprobs: first.Loaded.Logprobs},
		Newest: policy.Labelled{Label: w.label},
		Name:   w.name,
		Missed: map[string]string{},
	}
	if w.first {
		l.Newest = l.First
	}
	if w.training != nil {
		l.Training = new(*w.training)
		l.Training.Proofs = maps.Clone(w.training.Proofs)
		l.Training.Adapter = p.namedAdapter()
	}
	for _, r := range p.replicas {
		if r.missedUpdate {
			l.Missed[r.conn.Name] = r.observed.Name
		}
		if l.Training != nil && r.pictureCache.stale() {
			l.Training.KeepPictures = append(l.Training.KeepPictures, r.conn.Name)
		}
	}
	return l
}

// inherit implements [policy.Abilities.Inherit]. It checks each replica like one that returns.
func (p *Policy) inherit(l policy.Lineage) {
	if l.Training != nil {
		p.followOwner(l)
		return
	}
	p.change(func() {
		first := *p.server.Load()
		w := p.newestAfter(l)
		first.Weights = l.First.Label
		first.Loaded.Logprobs = l.First.Logprobs
		p.server.Store(&first)
		p.labels = map[string]bool{l.First.Label: true, l.Newest.Label: true}
		p.adopt(w)
		for _, r := range p.replicas {
			label, missed := l.Missed[r.conn.Name]
			if r.down == nil {
				r.down = p.checkCompatible(r.probeResult.Load())
			} else if missed {
				r.observed.Name = label // or its return would count as an update
			}
			r.missedUpdate = missed && r.observed.Name == label
		}
	})
}

// newestAfter returns the newest weights of l, unless the probe knows better. The caller holds p.mu.
func (p *Policy) newestAfter(l policy.Lineage) *weights {
	probed := p.weights.Load().label
	stillServed := slices.ContainsFunc(p.replicas, func(r *replica) bool { return r.down == nil && r.observed.Name == l.Newest.Label })
	restarted := probed == "" || probed == l.First.Label
	switch {
	case stillServed:
		// The lineage holds, and servers with other labels are stale.
	case probed == l.Name:
		// The servers have got the user's name as their label since.
		return &weights{label: probed, name: l.Name}
	case !restarted && !p.server.Load().NamesWeights:
		// These servers show a label only in replies, so the earlier policy may not have seen that of its last update.
		return &weights{label: probed, name: l.Name}
	case l.Name == "", !restarted && !olderThan(probed, l.Newest.Label):
		// The user has named no weights, or the servers have gone on from v2 to v3. Their own label is never a
		// wrong version.
		return &weights{label: probed}
	}
	// If no server has these weights, all have restarted or gone back. They stay stale, so that replies of old
	// weights do not get the user's name for the new ones.
	return &weights{label: l.Newest.Label, name: l.Name, first: len(l.Newest.Logprobs) > 0}
}

// followOwner takes over what the owner of a training knows. A server that the owner does not list is
// recognised by its mark, or else this policy has to find out by itself.
func (p *Policy) followOwner(l policy.Lineage) {
	if l.Training.Adapter != "" {
		_ = p.switchAdapter(l.Training.Adapter) // a request that finds no server reports the cause
	}
	p.inheritPictureCaches(l.Training)
	t := *l.Training
	t.KeepPictures = nil // lineage reads them from the replicas
	t.Proofs = map[string]string{}
	maps.Copy(t.Proofs, l.Training.Proofs)
	ownersProofs := slices.Collect(maps.Values(t.Proofs))
	joins := p.weights.Load().training == nil
	// If the trainer has sent the weights itself, it may also have sent them to servers that only this worker
	// has. Those get their proofs in the same way as the owner's.
	trainerUpdated := !joins && !t.Loaded && t.Update != ""
	states := p.observeAll(p.life, p.all(), p.readState)
	p.change(func() {
		for _, r := range p.replicas {
			_, r.belongsToOwner = t.Proofs[r.conn.Name]
			s, answered := states[r]
			if r.belongsToOwner || !answered {
				continue
			}
			pr := r.bestProof(s)
			// Only one process has a mark. So this is a server of the owner under another address, such as localhost.
			r.belongsToOwner = s.Mark != "" && slices.Contains(ownersProofs, string(pr))

			// The trainer's name counts if it is not left from earlier: the server had another one at the last
			// update, or this is the first look at it and no training has marked it.
			nameIsNew := joins && !s.Trained || r.atUpdate != nil && r.atUpdate.Name != s.Name
			named := s.Name != "" && s.Name == l.Name && nameIsNew

			// A worker that joins has not seen the past of its servers. It believes the trainer if the server can
			// give no proof anyway, or if there was no update yet. It never does so if the owner has loaded the
			// weights, because then only the owner's servers have them.
			mayBelieve := joins && !t.Loaded && t.Everyone == ""
			believed := mayBelieve && (pr.weak() || t.Update == "" && !fromEarlierTraining(s, l.Name))

			if r.belongsToOwner || named || believed {
				p.recordProof(&t, r, pr)
			}
		}
		if !trainerUpdated {
			p.adoptTrained(&weights{label: l.Newest.Label, name: l.Name, training: &t}, states)
		}
	})
	if trainerUpdated {
		p.adoptTrainerUpdate(l.Name, &t)
	}
}
