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
	}
	for _, r := range p.replicas {
		if r.missed {
			l.Missed = append(l.Missed, r.conn.Name)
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
			if r.missed = w.label == l.Newest.Label && slices.Contains(l.Missed, r.conn.Name); r.down == nil {
				r.down = p.admits(r.found.Load())
			}
		}
	})
}

// newestAfter returns the newest weights of l, unless the servers have got others since. The caller holds p.mu.
func (p *Policy) newestAfter(l policy.Lineage) *weights {
	found := p.weights.Load().label
	served := slices.ContainsFunc(p.replicas, func(r *replica) bool { return r.down == nil && r.label == l.Newest.Label })
	if !served && found != l.Newest.Label && found != l.First.Label && !before(found, l.Newest.Label) {
		return &weights{label: found}
	}
	w := &weights{label: l.Newest.Label, name: l.Name}
	if len(l.Newest.Logprobs) > 0 {
		w.logprobs.Store(&l.Newest.Logprobs)
	}
	return w
}
