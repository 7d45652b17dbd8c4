package server

import (
	"cmp"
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
		Newest: policy.Labelled{Label: w.label, Logprobs: *cmp.Or(w.logprobs.Load(), new(policy.Logprobs))},
		Name:   w.name,
		Missed: map[string]string{},
	}
	for _, r := range p.replicas {
		if r.missed {
			l.Missed[r.conn.Name] = r.label
		}
	}
	return l
}

// inherit implements [policy.Abilities.Inherit]. It checks each replica like one that returns.
func (p *Policy) inherit(l policy.Lineage) {
	p.change(func() {
		first, w := *p.server.Load(), p.newestAfter(l)
		first.Weights, first.Loaded.Logprobs = l.First.Label, l.First.Logprobs
		p.server.Store(&first)
		p.labels = map[string]bool{l.First.Label: true, l.Newest.Label: true}
		p.adopt(w)
		for _, r := range p.replicas {
			label, missed := l.Missed[r.conn.Name]
			if r.down == nil {
				r.down = p.admits(r.found.Load())
			} else if missed {
				r.label = label // or its return would count as an update
			}
			r.missed = missed && r.label == label
		}
	})
}

// newestAfter returns the newest weights of l, unless the probe knows better. The caller holds p.mu.
func (p *Policy) newestAfter(l policy.Lineage) *weights {
	found := p.weights.Load().label
	served := slices.ContainsFunc(p.replicas, func(r *replica) bool { return r.down == nil && r.label == l.Newest.Label })
	restarted := found == "" || found == l.First.Label
	switch {
	case served:
	case found == l.Name, !restarted && !p.server.Load().NamesWeights: // only a policy that samples sees such labels
		return &weights{label: found, name: l.Name}
	case l.Name == "", !restarted && !before(found, l.Newest.Label): // the servers' own label is never a wrong version
		return &weights{label: found}
	}
	w := &weights{label: l.Newest.Label, name: l.Name}
	if len(l.Newest.Logprobs) > 0 {
		w.logprobs.Store(&l.Newest.Logprobs)
	}
	return w
}
