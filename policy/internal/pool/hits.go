package pool

import "focus/rollout"

const (
	// maxMissesPerStep is how many missed tokens in each step of a server make a round bad. An H100 computes
	// about so many in the time in which it reads the weights, which is all that a larger batch can save.
	maxMissesPerStep = 150
	// missSlack is the end of a prefix that a server may not find, because it caches whole blocks.
	missSlack = 128
	// repliesInRound is the least length of a round whose hits come from replies. They come later than
	// counters, and those with a miss come last.
	repliesInRound = 64
	// toleranceDecay lets the pool forget, within some hundred rounds, that holding back did not pay.
	toleranceDecay = 0.998
)

// misses counts the prompt tokens that a server computes although the pool has kept room for them.
type misses struct {
	// tokens is negative if the server found more than was expected.
	expected, tokens float64
	// steps is about how many steps the server has taken meanwhile.
	steps float64
}

func (m *misses) add(more misses) {
	m.expected += more.expected
	m.tokens += more.tokens
	m.steps += more.steps
}

func (m *misses) lost() float64    { return m.tokens / max(1, m.expected) }
func (m *misses) perStep() float64 { return m.tokens / max(1, m.steps) }

// hits follows the hits of a member's cache in rounds of requests.
// The hits come from the replies if those tell them, and otherwise from the server's counters.
type hits struct {
	// inReplies and inCounters say where the server has shown hits, and found that it has had one.
	inReplies, inCounters, found bool
	// last is the last report.
	last Load
	// prompts has the granted tokens that it had not counted, and expected those of them that should be in the cache.
	prompts, expected float64
	// version is that of the last reply.
	version rollout.PolicyVersion
	// tolerated are the misses in a step which a smaller size did not remove at a gain.
	tolerated float64
	// before has the misses in a step of the last round.
	before float64

	// The rest is for the present round. full says that a conversation did not fit in it.
	round    misses
	requests int
	full     bool
}

// observeGrant records what the server should find for a request.
func (m *Member[S]) observeGrant(c *Conversation[S]) {
	if c.flushes != m.pool.flushes {
		// Its prefix was computed with older weights.
		c.flushes = m.pool.flushes
		c.expectedCached = 0
	}
	if c.samples { // for logprobs of the prompt, vLLM neither reads its cache nor counts
		m.hits.prompts += float64(c.prompt.Len())
		m.hits.expected += float64(c.expectedCached)
	}
}

// observeReply records a reply that has sampled tokens.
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

// observeReport records the counters of a report.
func (m *Member[S]) observeReport(l Load) {
	h := &m.hits
	if l.Offloads && !h.last.Offloads {
		// The told size is only that of the GPU. If CPU memory is small too, misses will show it.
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
		return // the server has restarted, or all requests were those of other clients
	}
	h.inCounters = true
	// The counters also have other clients, and lack requests that still wait. So only rates are compared.
	own := min(queried, h.prompts)
	expected := h.expected * own / h.prompts
	// Half of the rest is dropped, because a request that is aborted while it waits is never counted.
	h.prompts = (h.prompts - own) / 2
	h.expected = (h.expected - expected) / 2
	m.observeHits(expected, own*found/queried)
}

// observeHits adds to the round, and ends it if it is long enough.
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

// roundIsWhole reports whether the present round has enough requests for a verdict.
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
	// If running requests fill the GPU, more of them would only be preempted, which the hits do not show. With
	// tools, more residents still fill the gaps, and too many lose their prefixes.
	saturated := h.last.Cache >= fullCache && m.pool.observationReserve() == 0
	v.wanted = h.full && !saturated
	switch perStep := h.round.perStep(); {
	case !h.found:
		// A server without a prefix cache misses at any size. Fewer residents would only make its batches smaller.
		v.good = true
	case perStep <= h.tolerated:
		v.good = true
	case perStep < 0.7*h.before:
		// The misses are dying down after a change.
	default:
		v.bad = perStep > maxMissesPerStep+1.5*h.tolerated && m.residents.Len() > 2
	}
	return v
}

// ofWhole returns the tokens of all pools that share the server, if each fills its share as this one does.
func (m *Member[S]) ofWhole(tokens int) int {
	return int(float64(tokens) / max(0.01, 1-m.foreignShare))
}
