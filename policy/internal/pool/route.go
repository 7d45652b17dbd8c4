package pool

import "cmp"

// place puts a request into the queue in which it belongs.
func (p *Pool[S]) place(w *waiter[S]) {
	if len(p.up) == 0 {
		w.leave()
		w.granted <- nil
		return
	}
	if home := p.home(w); home != nil {
		w.enter(&home.queue)
		return
	}
	w.enter(&p.cold)
}

// home returns the member that a request should wait for, or nil if any will do.
func (p *Pool[S]) home(w *waiter[S]) *Member[S] {
	var best *Member[S]
	longest := 0
	for _, m := range p.up {
		if m == w.avoid && len(p.up) > 1 {
			continue
		}
		if n := m.seen.match(w.keys); best == nil || n > longest || n == longest && m.busy() < best.busy() {
			best, longest = m, n
		}
	}
	if longest == 0 && w.avoid == nil {
		return nil
	}
	if idle := p.idlest(); idle != nil && idle != w.avoid && best.muchBusier(idle) {
		return idle
	}
	return best
}

// step starts or moves one waiting request, and reports whether there was one.
func (p *Pool[S]) step() bool {
	if w, m := p.oldest(); w != nil {
		p.grant(w, m)
		return true
	}
	idle := p.idlest()
	if idle == nil {
		return false
	}
	if p.cold.Len() > 0 {
		// A sibling may have got a member while this request waited.
		w := p.cold.Front().Value.(*waiter[S])
		w.enter(&cmp.Or(p.home(w), idle).queue)
		return true
	}
	for _, m := range p.up {
		if last := m.queue.Back(); last != nil && last.Value.(*waiter[S]).avoid != idle && m.muchBusier(idle) {
			p.grant(last.Value.(*waiter[S]), idle)
			return true
		}
	}
	return false
}

// oldest returns the request that has waited longest for a member that has room.
func (p *Pool[S]) oldest() (first *waiter[S], at *Member[S]) {
	for _, m := range p.up {
		if m.open >= m.limit || m.queue.Len() == 0 {
			continue
		}
		if w := m.queue.Front().Value.(*waiter[S]); first == nil || w.since < first.since {
			first, at = w, m
		}
	}
	return first, at
}

// idlest returns the least busy member with room, or nil. Equal members take turns.
func (p *Pool[S]) idlest() (best *Member[S]) {
	for _, m := range p.up {
		if m.open < m.limit && (best == nil || cmp.Or(cmp.Compare(m.busy(), best.busy()), cmp.Compare(m.lastUsed, best.lastUsed)) < 0) {
			best = m
		}
	}
	return best
}

func (p *Pool[S]) grant(w *waiter[S], m *Member[S]) {
	w.leave()
	p.open++
	p.clock++
	m.open++
	m.peak, m.lastUsed = max(m.peak, m.open), p.clock
	m.seen.add(w.keys)
	w.granted <- m
}

func (m *Member[S]) busy() int { return m.open + m.others + m.queue.Len() }

// usualGroup is a number of rollouts that an idle pool keeps together on a server with room for them.
const usualGroup = 16

// muchBusier reports whether computing a prefix again on other is better than staying with m.
func (m *Member[S]) muchBusier(other *Member[S]) bool {
	if m.slots > 0 && other.slots > 0 {
		// A move from one queue into another would only add work.
		return m.busy() > m.slots && other.busy() < other.slots && 2*m.busy()*other.slots > 3*other.busy()*m.slots
	}
	return m.busy() > other.busy()*3/2+min(usualGroup, m.limit/2)
}
