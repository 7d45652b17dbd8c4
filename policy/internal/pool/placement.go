package pool

const (
	// moveCost is how many cached tokens a GPU reads in the time in which it computes one. On an H100 it
	// is about 640; the rest is a margin.
	moveCost = 1500
	// minGap is the share of a server's tokens by which another server's cache must be emptier before a resident moves
	// there.
	minGap = 0.1
)

// step grants, admits or moves one request, and reports whether it did.
func (p *Pool[S]) step() bool {
	// Residents come before waiting conversations: their tokens take room in a cache, and are of no use while they
	// wait.
	if c := p.longestQueued(); c != nil {
		p.grant(c)
		return true
	}
	if p.waiting.Len() == 0 && len(p.up) == 1 {
		return false // no conversation waits for admission, and there is no other server to move one to
	}
	leastBusy := p.leastBusy(nil)
	if leastBusy == nil {
		return false // no server has a free slot, so an admitted conversation could not run
	}
	// Only the waiting conversation with the highest rank is tried. If it has 8,000 tokens and 5,000 are free, a
	// conversation of 100 waits too: otherwise small ones would take all tokens that come free, and the large one would
	// starve.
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

// grant lets a queued resident send its request to its server, and so ends its call of Acquire.
func (p *Pool[S]) grant(c *Conversation[S]) {
	m := c.home
	c.unlink()
	if p.open == 0 {
		p.endIdle()
	}
	p.open++
	p.counter++
	m.open++
	m.peak = max(m.peak, m.open)
	m.lastGrant = p.counter
	if len(p.up) > 1 && !m.uncached { // remembered prefixes only serve to choose between servers
		m.see(c)
	}
	m.observeGrant(c)
	c.pending = false
	c.serving = m
	c.since = p.now()
	c.onGrant(m)
}

// tryAdmit admits a waiting conversation to a server and queues its request there. It reports whether the conversation
// fitted into any cache.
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
		// If another rollout of the task has sent the same 6,000 tokens to a server, that server need not compute them
		// again. That is worth some waiting, but not a wait behind a much longer queue.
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
	// This is a retry, and the only free slots may be on the member that it avoids. With the highest rank, it would
	// keep all other conversations from those slots. So it joins the queue of any other member where it fits.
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
		// The last conversation in a queue would wait longest, so it gains the most from computing its prefix on
		// another server.
		c := m.queue.last
		if c != nil && c.avoid != to && m.muchBusier(to) && to.tryToFit(c) {
			c.moveTo(to)
			return true
		}
	}
	return false
}

// placeResident chooses the server for a new request of a resident. Afterwards the conversation is queued on a server,
// or waits for admission.
func (p *Pool[S]) placeResident(c *Conversation[S]) {
	m := c.home
	if !p.mayServe(m, c) {
		// The conversation's last attempt failed on this server, so it gives up its cached prefix and waits for another
		// server.
		c.evict()
		return
	}
	if other := p.betterHome(c); other != nil {
		c.moveTo(other)
		return
	}
	// The conversation may have grown, say from 4,000 tokens to 4,500, so that the residents no longer fit. It is
	// queued before the evictions, because it can itself be the one that is evicted.
	m.queue.push(c)
	m.evictUntilFits()
}

// placeBranch chooses the server for the first request of a conversation that continues another one of its task.
func (p *Pool[S]) placeBranch(c *Conversation[S]) {
	m := p.longestPrefix(c)
	if m == nil {
		p.waiting.add(c) // no server has a cached prefix of this branch that could be lost
		return
	}
	// A branch is admitted even into a full cache, and then competes by its rank like a resident that has grown. If a
	// resident holds 8,960 of the branch's 9,000 tokens, the branch adds only its tail.
	m.admit(c)
	p.placeResident(c)
}

// moveTo makes a resident with a pending request a queued resident of another member.
func (c *Conversation[S]) moveTo(m *Member[S]) {
	c.evict()
	c.pool.waiting.remove(c) // evict has just added it to the waiting conversations
	m.admit(c)
	m.queue.push(c)
}

// betterHome returns another server to which a resident should move, although that server must compute its prefix
// again. It returns nil if no move pays.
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
	// For each token of a reply, a server reads the cache of all its running requests. The tail stands for the length
	// of the reply. With a tail of 500 tokens and a conversation of 10,000, a move pays above a gap of 30,000.
	saved := gap * float64(c.tail)
	cost := moveCost * float64(c.size())
	if saved > cost && !emptiest.muchBusier(home) && emptiest.tryToFit(c) {
		return emptiest
	}
	return nil
}

// fillWith returns the share of the server's cache that would be used with more tokens. It divides by the given size of
// the cache and not by the budget, or all residents would move to a server whose budget happens to have no limit.
func (m *Member[S]) fillWith(more int) float64 { return float64(m.used+more) / m.ownSize() }

// ownSize returns this pool's share, in tokens, of the cache size that the user or the server gives.
func (m *Member[S]) ownSize() float64 { return 1 + float64(m.capacity.given())*(1-m.foreignShare) }

// mayServe reports whether m may get the request of c. A retry avoids the member on which it failed, unless
// there is no other.
func (p *Pool[S]) mayServe(m *Member[S], c *Conversation[S]) bool {
	return m != c.avoid || len(p.up) == 1
}

// longestPrefix returns the server that has seen the longest prefix of c's prompt within c's task, or nil. Of two
// servers with the same prefix it returns the less busy one. If only one server is up, it returns that one.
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

// muchBusier reports whether the server m is so much busier than other that it pays to compute a prefix again on other.
func (m *Member[S]) muchBusier(other *Member[S]) bool {
	if m.maxRunning > 0 && other.maxRunning > 0 {
		// A move from one queue into another would only add work. So the request must wait on m and run at
		// once on other, and m must have 1.5 times the load. If both run 32, that holds for 40 requests
		// against 20, but not for 40 against 30.
		waitsHere := m.requests() > m.maxRunning
		runsThere := other.requests() < other.maxRunning
		return waitsHere && runsThere && 2*m.requests()*other.maxRunning > 3*other.requests()*m.maxRunning
	}
	// It is not known how many requests each server can run. A server may be ahead by one group, so that 16 rollouts
	// compute their prompt of 6,000 tokens only once, even if another server is empty.
	return m.requests() > other.requests()*3/2+min(usualGroup, m.limit/2)
}
