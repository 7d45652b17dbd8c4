package pool

import "cmp"

const (
	// growthHeadroom is the room in the KV cache that an admission must leave free so that the residents can grow, as a
	// share of their tokens.
	growthHeadroom = 0.02
	// idleHeadroom is further room that an admission must leave free, as a share of the tokens of idle residents. A
	// server reuses its oldest free blocks first, so it drops the blocks of a conversation in a tool call before the
	// blocks of one that has just ended (vLLM 0.32.0, FreeKVCacheBlockQueue in v1/core/kv_cache_utils.py).
	idleHeadroom = 0.15
)

// cache is the pool's count of what a member's conversations hold in the KV cache of its server.
type cache[S any] struct {
	capacity capacity
	// residents has the conversations whose tokens count against this cache. The lowest rank is on top, and is the next
	// to be evicted.
	residents rankHeap[S]
	// idle has the residents that are between two requests, the oldest first.
	idle fifo[S]
	// blocks counts, for the hash of each block of a prompt, how many residents have that block.
	blocks map[uint64]int32
	// used is the number of the residents' tokens. A block that several of them have counts once.
	used int
	// draining counts the tokens of evicted conversations whose request is still open.
	draining int
	// shared caches the last result of [Member.sharedBlocks]. Each change of the map blocks clears it.
	shared lastSearch
}

// Cache returns the size of the member's cache in tokens, 0 if it is unknown, and whether a conversation
// waits because it fits into no cache of the pool.
func (m *Member[S]) Cache() (tokens int, full bool) {
	m.pool.mu.Lock()
	defer m.pool.mu.Unlock()
	return cmp.Or(m.capacity.given(), m.capacity.told, m.capacity.size), m.pool.cachesFull
}

// budget returns how many tokens the pool's conversations may keep in this server's KV cache.
func (m *Member[S]) budget() int {
	return m.capacity.tokens(1 - m.foreignShare)
}

// hold adds the tokens of c to the count of the server's cache: its tail, and its blocks from the index from on.
func (m *Member[S]) hold(c *Conversation[S], from int) {
	m.shared = lastSearch{}
	m.used += c.tail
	for _, key := range c.keys[from:] {
		holders := m.blocks[key]
		m.blocks[key] = holders + 1
		if holders == 0 {
			// The server stores a common prefix once. Eight rollouts of a prompt of 6,400 tokens need
			// 6,400 for it, and not 51,200.
			m.used += block
		}
	}
}

// release takes the tail of c, and its blocks from the index from on, out of the count of the server's cache. A block
// is free only when its last holder has released it.
func (m *Member[S]) release(c *Conversation[S], from int) {
	m.shared = lastSearch{}
	m.used -= c.tail
	for _, key := range c.keys[from:] {
		if holders := m.blocks[key]; holders > 1 {
			m.blocks[key] = holders - 1
		} else {
			delete(m.blocks, key)
			m.used -= block
		}
	}
}

// newTokens returns how many tokens c would add to the server's cache, because no resident has them.
func (m *Member[S]) newTokens(c *Conversation[S]) int {
	return c.size() - m.sharedBlocks(c)*block
}

// sharedBlocks returns how many blocks at the start of c's prompt some resident of this server has too.
func (m *Member[S]) sharedBlocks(c *Conversation[S]) int {
	if m.shared.request != c.requestOrder {
		blocks := leading(len(c.keys), func(i int) bool { return m.blocks[c.keys[i]] > 0 })
		m.shared = lastSearch{request: c.requestOrder, result: blocks}
	}
	return m.shared.result
}

// tryToFit reports whether the server can admit c. That mostly depends on the room in its cache, but an urgent
// conversation needs none. It may evict idle residents, even if the answer is no, so call it last in a condition.
func (m *Member[S]) tryToFit(c *Conversation[S]) bool {
	if c.urgent {
		return true
	}
	if c.length == 0 && m.hasEnoughForTraining() {
		return false
	}
	// Without headroom, the next turn of any resident would cause an eviction. Take a budget of 10,000 tokens
	// and a resident of 6,000 in a tool call. The headroom is 900 + 120, so c may add 2,980.
	headroom := int(idleHeadroom*float64(m.idle.tokens) + growthHeadroom*float64(m.used))
	reserved := m.draining + headroom
	// The tail of a conversation is never shared. If even the tail has no room, skip the search for shared blocks.
	mayFit := m.used+c.tail+reserved <= m.budget() || m.overdue() != nil
	if mayFit && m.reclaim(m.newTokens(c)+reserved) {
		return true
	}
	m.hits.full = true
	// A conversation of 20,000 tokens never fits into a budget of 10,000. It runs alone, or it would wait for ever.
	return m.residents.Len() == 0
}

// reclaim reports whether the server's budget has this many free tokens. To free them, it evicts the residents that
// have been idle for longer than the idle limit, and no others.
func (m *Member[S]) reclaim(tokens int) bool {
	for m.used+tokens > m.budget() {
		oldest := m.overdue()
		if oldest == nil {
			// A resident in a short tool call will soon need its prefix. If it has 6,000 tokens, its
			// eviction would make the server compute all 6,000 again.
			return false
		}
		// This conversation's tool may run for minutes, in which its room in the cache could serve another
		// conversation.
		oldest.evict()
	}
	return true
}

// overdue returns the oldest idle resident if it has been idle for longer than the idle limit, and else nil.
func (m *Member[S]) overdue() *Conversation[S] {
	oldest := m.idle.first
	if oldest == nil || m.pool.now().Sub(oldest.since) <= m.pool.idleLimit() {
		return nil
	}
	return oldest
}

// admit makes c a resident, whose tokens count against this server's cache. It does not check that c fits.
func (m *Member[S]) admit(c *Conversation[S]) {
	c.home = m
	// Expect a cache hit only for the prefix that c shares with a resident. That prefix has been computed before, even
	// if this is the first request of c.
	shared := c.size() - m.newTokens(c)
	c.expectedCached = max(0, shared-missSlack)
	c.repeated = max(c.repeated, shared)
	m.hold(c, 0)
	m.residents.add(c)
	c.rerank()
}

// evictUntilFits evicts residents until the others fit into the budget: first those that have been idle for
// too long, and then those with the lowest rank.
func (m *Member[S]) evictUntilFits() {
	// Residents of 1,200, 4,400 and 4,600 tokens exceed a budget of 10,000. If all stayed, the server would drop
	// blocks by age, whatever they cost. The pool evicts the 1,200, which are the cheapest
	// to compute again. The last resident stays at any size, because its eviction would help nobody.
	for !m.reclaim(0) && m.residents.Len() > 1 {
		m.residents.top().evict()
	}
}

// evict takes the tokens of a resident out of the count of its server's cache. An open request goes on, and a queued
// one waits to be admitted again.
func (c *Conversation[S]) evict() {
	m := c.home
	c.unlink()
	usedBefore := m.used
	m.release(c, 0)
	if c.serving != nil {
		// The server needs these tokens until the reply ends. If c had 4,000 of its own, a waiting
		// conversation of 4,000 must not be admitted in its place before that.
		c.draining = usedBefore - m.used
		m.draining += c.draining
	}
	m.residents.remove(c)
	c.home = nil
	if c.pending {
		c.rerank()
		c.pool.waiting.add(c)
	}
}
