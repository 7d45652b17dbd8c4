package pool

const (
	// moveCost is how many cached tokens a GPU reads in the time in which it computes one. On an H100 it
	// is about 640; the rest is a margin.
	moveCost = 1500
	// minGap is the part of a member's tokens by which another one must be emptier to get one of its residents.
	minGap = 0.1
)

// step grants, admits or moves one request, and reports whether it did.
func (p *Pool[S]) step() bool {
	// Residents come first: their tokens are in a cache, and are of no use while they wait.
	if c := p.longestQueued(); c != nil {
		p.grant(c)
		return true
	}
	if p.waiting.Len() == 0 && len(p.up) == 1 {
		return false // there is nobody to admit, and no other member to move to
	}
	leastBusy := p.leastBusy(nil)
	if leastBusy == nil {
		return false // an admitted conversation would hold tokens, but could not run
	}
	// Only the highest rank is tried. If it has 8,000 tokens and 5,000 are free, one of 100 waits too:
	// otherwise small ones would take all tokens that come free, and the large one would starve.
	if p.waiting.Len() > 0 && p.tryAdmit(p.waiting.top()) {
		return true
	}
	return p.moveQueued(leastBusy)
}

// longestQueued returns the resident that has waited longest on a member with a free slot, or nil.
func (p *Pool[S]) longestQueued() (longest *Conversation[S]) {
	for _, m := range p.up {
		c := m.queue.first
		if c == nil || !m.hasFreeSlot() {
			continue
		}
		if longest == nil || c.requestOrder < longest.requestOrder {
			longest = c
		}
	}
	return longest
}

// grant gives a queued resident a slot on its home, and so ends its Acquire.
func (p *Pool[S]) grant(c *Conversation[S]) {
	m := c.home
	c.unlink()
	p.open++
	p.counter++
	m.open++
	m.peak = max(m.peak, m.open)
	m.lastGrant = p.counter
	if len(p.up) > 1 && !m.uncached { // the prefixes only serve to choose between members
		m.see(c)
	}
	m.observeGrant(c)
	c.pending = false
	c.serving = m
	c.since = p.now()
	c.onGrant(m)
}

// tryAdmit makes a waiting conversation a queued resident, and reports whether it fitted somewhere.
func (p *Pool[S]) tryAdmit(c *Conversation[S]) bool {
	m := p.chooseHome(c)
	p.cachesFull = m == nil
	if m == nil {
		return false
	}
	p.waiting.remove(c)
	m.admit(c)
	m.queue.push(c)
	return true
}

// chooseHome returns the member that should admit a waiting conversation, or nil.
func (p *Pool[S]) chooseHome(c *Conversation[S]) *Member[S] {
	withPrefix := p.longestPrefix(c)
	leastBusy := p.leastBusy(c)
	if withPrefix != nil {
		// If a sibling has sent the same 6,000 tokens there, the server need not compute them again. That
		// is worth some waiting, but not a wait behind a much longer queue.
		tooBusy := leastBusy != nil && withPrefix.muchBusier(leastBusy)
		// A prompt of 400 tokens is nothing beside a reply of 3,000, and it is better to spread a group of long replies.
		tooShort := leastBusy != nil && 2*c.prompt.Len() < c.tail
		if !tooBusy && !tooShort && withPrefix.tryToFit(c) {
			return withPrefix
		}
	}
	if leastBusy != nil || c.avoid == nil {
		return leastBusy
	}
	// This is a retry, and the only free slots may be on the member that it avoids. As the highest rank it
	// would keep all others from those slots. So it joins the queue of any other member where it fits.
	var home *Member[S]
	for _, m := range p.up {
		if p.mayServe(m, c) && m.tryToFit(c) {
			home = m
		}
	}
	return home
}

// moveQueued moves one queued resident of a much busier member to a member with a free slot, and reports
// whether it did.
func (p *Pool[S]) moveQueued(to *Member[S]) bool {
	for _, m := range p.up {
		// The last of a queue would wait longest, so it gains the most from computing its prefix elsewhere.
		c := m.queue.last
		if c != nil && c.avoid != to && m.muchBusier(to) && to.tryToFit(c) {
			c.moveTo(to)
			return true
		}
	}
	return false
}

// placeResident finds the place for the new request of a resident. Afterwards it is queued or waiting.
func (p *Pool[S]) placeResident(c *Conversation[S]) {
	m := c.home
	if !p.mayServe(m, c) {
		// Its last attempt failed here, so it gives up its prefix and waits for another member.
		c.evict()
		return
	}
	if other := p.betterHome(c); other != nil {
		c.moveTo(other)
		return
	}
	// It may have grown, say from 4,000 tokens to 4,500. It is queued first, because it can itself be the
	// one that is evicted.
	m.queue.push(c)
	m.evictUntilFits()
}

// placeBranch finds the place for the first request of a conversation that continues another one of its task.
func (p *Pool[S]) placeBranch(c *Conversation[S]) {
	m := p.longestPrefix(c)
	if m == nil {
		p.waiting.add(c) // no member has a prefix that could be lost
		return
	}
	// It is admitted even into a full cache, and then competes by its rank like a resident that has grown.
	// If a resident holds 8,960 of its 9,000 tokens, it adds only its tail.
	m.admit(c)
	p.placeResident(c)
}

// moveTo makes a resident with a pending request a queued resident of another member.
func (c *Conversation[S]) moveTo(m *Member[S]) {
	c.evict()
	c.pool.waiting.remove(c) // evict has put it there
	m.admit(c)
	m.queue.push(c)
}

// betterHome returns a member on which it pays to compute the prefix of a resident again, or nil.
func (p *Pool[S]) betterHome(c *Conversation[S]) *Member[S] {
	if len(p.up) == 1 {
		return nil
	}
	m := p.leastBusy(nil)
	if m != nil && c.home.muchBusier(m) && p.mayServe(m, c) && m.tryToFit(c) {
		return m
	}
	return p.emptierHome(c)
}

// emptierHome returns a member whose cache is so much emptier that a resident should move there, or nil.
func (p *Pool[S]) emptierHome(c *Conversation[S]) *Member[S] {
	home := c.home
	if home.capacity.given() == 0 {
		return nil // how full a cache is can only be compared if its size is known
	}
	emptiest := home
	for _, m := range p.up {
		candidate := m.capacity.given() > 0 && m.hasFreeSlot() && p.mayServe(m, c)
		if candidate && m.fillWith(0) < emptiest.fillWith(0) {
			emptiest = m
		}
	}
	// gap is how many tokens fewer the other member has, even with c. It must be large, or residents would
	// move back and forth: with 300,000 tokens at home, more than 30,000.
	gap := (home.fillWith(0) - emptiest.fillWith(c.size())) * home.ownSize()
	if gap <= minGap*float64(home.used) {
		return nil
	}
	// For each token of a reply, a server reads the cache of all its running requests. The tail stands for
	// the length of the reply. With a tail of 500 and a size of 10,000, a move pays above a gap of 30,000.
	saved := gap * float64(c.tail)
	cost := moveCost * float64(c.size())
	if saved > cost && !emptiest.muchBusier(home) && emptiest.tryToFit(c) {
		return emptiest
	}
	return nil
}

// fillWith returns the part of its cache that m would use with more tokens. It is not that of its budget, or
// all residents would move to a member whose budget happens to have no limit.
func (m *Member[S]) fillWith(more int) float64 { return float64(m.used+more) / m.ownSize() }

// ownSize returns the pool's share of the given size of the cache.
func (m *Member[S]) ownSize() float64 { return 1 + float64(m.capacity.given())*(1-m.foreignShare) }

// mayServe reports whether m may get the request of c. A retry avoids the member on which it failed, unless
// there is no other.
func (p *Pool[S]) mayServe(m *Member[S], c *Conversation[S]) bool {
	return m != c.avoid || len(p.up) == 1
}

// longestPrefix returns the member that has seen the longest prefix of c in its task, or nil. Of two with
// the same prefix it returns the less busy one. An only member is returned whatever it has seen.
func (p *Pool[S]) longestPrefix(c *Conversation[S]) (best *Member[S]) {
	if len(p.up) == 1 {
		return p.up[0]
	}
	longest := 0
	for _, m := range p.seenBy[c.task.salt] {
		n := m.seenBlocks(c)
		if n == 0 || !p.mayServe(m, c) {
			continue
		}
		if n > longest || n == longest && m.winsTie(best) {
			best = m
			longest = n
		}
	}
	return best
}

// winsTie reports whether m has fewer requests than other, or as many and has been up for longer.
func (m *Member[S]) winsTie(other *Member[S]) bool {
	if m.requests() == other.requests() {
		return m.upOrder < other.upOrder
	}
	return m.requests() < other.requests()
}

// leastBusy returns the least busy member with a free slot, or nil. Unless c is nil, it returns only a
// member that can admit c.
func (p *Pool[S]) leastBusy(c *Conversation[S]) (best *Member[S]) {
	for _, m := range p.up {
		if !m.hasFreeSlot() || best != nil && !m.lessBusy(best) {
			continue
		}
		if c == nil || p.mayServe(m, c) && m.tryToFit(c) {
			best = m
		}
	}
	return best
}

// requests returns how many requests the member has: open ones of all clients, and queued ones.
func (m *Member[S]) requests() int { return m.open + m.others + m.queue.len }

// lessBusy reports whether m has fewer requests than other. Equal members take turns.
func (m *Member[S]) lessBusy(other *Member[S]) bool {
	if m.requests() == other.requests() {
		return m.lastGrant < other.lastGrant
	}
	return m.requests() < other.requests()
}

// muchBusier reports whether computing a prefix again on other is better than staying with m.
func (m *Member[S]) muchBusier(other *Member[S]) bool {
	if m.maxRunning > 0 && other.maxRunning > 0 {
		// A move from one queue into another would only add work. So the request must wait on m and run at
		// once on other, and m must have 1.5 times the load. If both run 32, that holds for 40 requests
		// against 20, but not for 40 against 30.
		waitsHere := m.requests() > m.maxRunning
		runsThere := other.requests() < other.maxRunning
		return waitsHere && runsThere && 2*m.requests()*other.maxRunning > 3*other.requests()*m.maxRunning
	}
	// It is not known how many each can run. A member may be ahead by a group, so that 16 rollouts of a prompt
	// of 6,000 tokens compute it once, also beside an empty member.
	return m.requests() > other.requests()*3/2+min(usualGroup, m.limit/2)
}
