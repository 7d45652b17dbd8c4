package pool

import "cmp"

const (
	// unlimited is the size of a cache about which nothing is known.
	unlimited = 1 << 30
	// maxShrink is the factor by which an estimate may fall while the misses go on.
	maxShrink = 8
)

// capacity is the size of a cache in tokens. It is estimated in rounds of requests: the estimate falls after
// a round with many misses, and grows slowly after one with few.
type capacity struct {
	// reported is the size that the server gives, and estimated the one that the misses show. 0 is unknown.
	reported, estimated int
	// fixed is the argument of [Pool.FixCacheSize].
	fixed int
	// shrinks counts how often the estimate has fallen.
	shrinks int
	// hits and misses count the requests of residents in this round.
	hits, misses int
	// hadHit says that the cache has had a hit in any round.
	hadHit bool
	// usedAtFirstShrink is what the residents held when the estimate first fell since the last good round.
	usedAtFirstShrink int
}

// tokens returns the size for a pool that has a share of the server.
func (c *capacity) tokens(share float64) int {
	switch {
	case c.fixed < 0:
		return unlimited
	case c.fixed > 0:
		return max(1, int(share*float64(c.fixed)))
	}
	// The estimate comes from this pool's own residents, so only the reported size is divided.
	size := cmp.Or(c.estimated, unlimited)
	if c.reported > 0 {
		size = min(size, int(share*float64(c.reported)))
	}
	return max(1, size)
}

// observe records whether a resident found its last prompt in the cache, while all residents held used tokens.
func (c *capacity) observe(hit bool, used, residents int) {
	if hit {
		c.hits++
		c.hadHit = true
	} else {
		c.misses++
	}
	requests := c.hits + c.misses
	if requests < max(usualGroup, residents/2) {
		return
	}
	missRate := float64(c.misses) / float64(requests)
	c.hits = 0
	c.misses = 0
	c.endRound(missRate, used, residents)
}

// endRound changes the estimate after a round of requests.
func (c *capacity) endRound(missRate float64, used, residents int) {
	tolerated := 0.2
	if c.reported > 0 {
		// Slow tools cause some misses at any size, so it takes more of them to doubt the server's number.
		tolerated = 0.5
	}
	switch {
	case missRate <= tolerated/2:
		// The residents fit, so the cache may be larger: an estimate of 128,000 tokens grows by 1,000. If they
		// hold only 50,000, their hits say nothing about that. An unknown size stays unknown.
		c.usedAtFirstShrink = 0
		if used > c.estimated/2 {
			c.estimated += (c.estimated + 127) / 128
		}
	case missRate < tolerated:
		// The estimate is about right.
	case !c.hadHit:
		// The server may have no prefix cache. Fewer residents would then only make its batches smaller.
	case used < c.usedAtFirstShrink/maxShrink || residents <= 2:
		// The misses began at 400,000 tokens and go on below 50,000, or with almost no residents. They have
		// another cause, such as a router that ignores prefixes. The estimate is dropped, and this case
		// holds until there is a good round.
		c.estimated = 0
		c.usedAtFirstShrink = unlimited
	default:
		// The cache is smaller than what the residents hold. With 400,000 tokens and 60 % of misses, the
		// estimate is 320,000. The step is small, because a cache that is a little too full misses very often.
		c.usedAtFirstShrink = cmp.Or(c.usedAtFirstShrink, used)
		c.shrinks++
		tooLarge := min(used, cmp.Or(c.estimated, used))
		c.estimated = int(float64(tooLarge) * (1 - missRate/3))
	}
}
