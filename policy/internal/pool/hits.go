package pool

import "focus/rollout"

const (
	// maxMissesPerStep is how many missed prompt tokens per decoding step of a server make a round of requests bad. An
	// H100 computes about so many tokens in the time in which it reads the weights, which is all that a larger batch
	// can save.
	maxMissesPerStep = 150
	// missSlack is the number of tokens at the end of a prefix that a server may not find, because it caches whole
	// blocks.
	missSlack = 128
	// repliesInRound is the least number of requests in a round if the cache hits are read from replies. Replies come
	// later than the server's counters, and the replies with a miss come last.
	repliesInRound = 64
	// toleranceDecay shrinks the tolerated cache misses after each round. So the pool forgets, within some hundred
	// rounds, that holding conversations back did not pay.
	toleranceDecay = 0.998
)

// misses counts the prompt tokens that a server computes although the pool has kept room for them.
type misses struct {
	// expected counts the tokens that should have been in the cache, and tokens counts the missed ones. tokens is
	// negative if the server found more than was expected.
	expected, tokens float64
	// steps estimates how many decoding steps the server has taken while these misses were counted.
	steps float64
}

func (m *misses) add(more misses) {
	m.expected += more.expected
	m.tokens += more.tokens
	m.steps += more.steps
}

func (m *misses) lost() float64    { return m.tokens / max(1, m.expected) }
func (m *misses) perStep() float64 { return m.tokens / max(1, m.steps) }

// hits follows the hits of a server's prefix cache, in rounds of requests. It reads them from the replies if these
// report cached tokens, and otherwise from the server's counters.
type hits struct {
	// inReplies and inCounters say that the server reports cache hits in its replies or in its counters. found says
	// that it has had at least one hit.
	inReplies, inCounters, found bool
	// last is the server's last report of its load.
	last Load
	// prompts is the number of prompt tokens that were sent but are not in the server's counters yet. expected is how
	// many of them should be in the cache.
	prompts, expected float64
	// version is the version of the weights that sampled the last reply.
	version rollout.PolicyVersion
	// tolerated is the number of missed tokens per decoding step that the pool accepts, because a smaller cache size
	// did not make the server faster.
	tolerated float64
	// before is the number of missed tokens per decoding step in the previous round.
	before float64

	// The remaining fields describe the current round of requests. full says that a conversation did not fit into the
	// cache during it.
	round    misses
	requests int
	full     bool
}

// observeGrant records how many tokens of a request the server should find in its prefix cache.
func (m *Member[S]) observeGrant(c *Conversation[S]) {
	if c.flushes != m.pool.flushes {
		// The conversation's prefix was computed with older weights, so the cache no longer has it.
		c.flushes = m.pool.flushes
		c.expectedCached = 0
	}
	if c.samples { // for logprobs of a prompt, vLLM neither reads its cache nor counts the tokens
		m.hits.prompts += float64(c.prompt.Len())
		m.hits.expected += float64(c.expectedCached)
	}
}

// observeReply adds a reply that has sampled tokens to the statistics of the server's cache hits and speed.
func (m *Member[S]) observeReply(c *Conversation[S], r Reply) {
	h := &m.hits
	if r.Version != h.version && h.version != "" {
		// The server has changed its weights by itself, or a reply from before an update has ended late.
		m.forgive()
	}
	h.version = r.Version
	h.requests++
	h.round.steps += float64(r.Tokens) / float64(m.open+1)
	if r.Cached >= 0 {
		h.inReplies = true
		m.observeHits(float64(c.expectedCached), float64(r.Cached))
	}
	m.observeRate(c, r)
}

// observeReport updates the estimate of a server's cache from the counters in its load report.
func (m *Member[S]) observeReport(l Load) {
	h := &m.hits
	if l.Offloads && !h.last.Offloads {
		// The server offloads its cache, so the size that it reports covers only the GPU. Lift the limit: if CPU memory
		// is small too, misses will show it.
		m.capacity = capacity{told: m.capacity.told, fixed: m.capacity.fixed}
	}
	m.capacity.bound(m.ofWhole(m.used+m.draining), l.Cache)
	m.observeGauge(l)
	queried, found := l.Queried-h.last.Queried, l.Hits-h.last.Hits
	h.last = l
	if queried == 0 || h.inReplies {
		return
	}
	if queried < 0 || found < 0 || h.prompts == 0 {
		return // the server has restarted, or only other clients have sent requests
	}
	h.inCounters = true
	// The server's counters include other clients, and lack requests that still wait. So only hit rates are compared.
	own := min(queried, h.prompts)
	expected := h.expected * own / h.prompts
	// Drop half of the tokens that the server has not counted yet, because a request that is aborted while it waits is
	// never counted.
	h.prompts = (h.prompts - own) / 2
	h.expected = (h.expected - expected) / 2
	m.observeHits(expected, own*found/queried)
}

// observeHits adds expected and found cache hits to the current round of requests. If the round is long enough, it ends
// the round and adjusts the estimated cache size.
func (m *Member[S]) observeHits(expected, found float64) {
	h := &m.hits
	h.found = h.found || found > 0
	h.round.add(misses{expected: expected, tokens: expected - found})
	if !m.roundIsWhole() {
		return
	}
	m.capacity.judge(m.verdict())
	m.rate.window.misses.add(h.round)
	h.before = h.round.perStep()
	h.tolerated *= toleranceDecay
	h.round = misses{}
	h.requests = 0
	h.full = false
}

// roundIsWhole reports whether the current round has enough requests to judge the estimated cache size.
func (m *Member[S]) roundIsWhole() bool {
	h := &m.hits
	residents := m.residents.Len()
	switch {
	case h.inReplies:
		return h.requests >= max(repliesInRound, residents/3, m.open)
	case 5*m.open >= 4*residents && h.round.perStep() <= h.tolerated:
		// Few residents are in a tool call, so a miss would show at once. With long replies, a usual round
		// would take too long to correct a size that is too small.
		return h.requests >= usualGroup/2
	}
	return h.requests >= max(usualGroup, residents/3)
}

// verdict returns what the present round says about the size of the cache.
func (m *Member[S]) verdict() verdict {
	h := &m.hits
	v := verdict{lost: h.round.lost(), used: m.ofWhole(m.used)}
	// If running requests fill the GPU, more of them would only be preempted, which the hits do not show. A job with
	// tools is different: more residents still fill the gaps of tool calls, and too many of them show up as lost
	// prefixes.
	saturated := h.last.Cache >= fullCache && m.pool.observationReserve() == 0
	v.wanted = h.full && !saturated
	switch perStep := h.round.perStep(); {
	case !h.found:
		// A server without a prefix cache misses at any size. Fewer residents would only make its batches smaller.
		v.good = true
	case perStep <= h.tolerated:
		v.good = true
	case perStep < 0.7*h.before:
		// The cache misses are dying down after a change, so the round is neither good nor bad.
	default:
		v.bad = perStep > maxMissesPerStep+1.5*h.tolerated && m.residents.Len() > 2
	}
	return v
}

// ofWhole scales a number of this pool's tokens to the whole server. It assumes that each pool that shares the server
// fills its share as this one does.
func (m *Member[S]) ofWhole(tokens int) int {
	return int(float64(tokens) / max(0.01, 1-m.foreignShare))
}
