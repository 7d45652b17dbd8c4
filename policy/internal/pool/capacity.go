package pool

import "cmp"

const (
	// unlimited stands for the size of a KV cache about which nothing is known.
	unlimited = 1 << 30
	// Cache misses begin suddenly, so a size with many of them shrinks only by the factor shrinkShare. A trial of a
	// larger size has kept growing until its misses showed, so only safeShare of its last size is safe.
	shrinkShare, safeShare = 0.85, 0.82
	// leastGauge is the reported use of a KV cache below which the report says too little about the cache's size.
	leastGauge = 0.6
	// heavyLoss is the share of prefixes that, if missed in a single round of requests, shrinks the estimated cache
	// size at once.
	heavyLoss = 0.15
	// These set how fast a trial of a larger cache size grows: each good round of requests adds more than the one
	// before. It takes 10 rounds to add 15 %, and 15 to double the size.
	firstGrowth, acceleration, maxGrowth = 0.001, 1.35, 0.16
	// These bound the number of good rounds before the next trial of a larger cache size. The number doubles with each
	// trial that has failed.
	leastWait, longestWait = 32, 256
)

// capacity estimates how many tokens a server's KV cache can keep for conversations. It starts with the size that the
// server reports, and shrinks while the residents miss their prefixes. While they do not, and others wait, it tries a
// larger size, which is called a probe. All sizes are for the whole server.
type capacity struct {
	// told is the cache size that the server reports, or 0. fixed is the size that was set with [Pool.FixCacheSize].
	told, fixed int
	// size is the current estimate, and safe is the size to return to if a trial of a larger size fails. 0 is no limit.
	size, safe int
	// lastGood is the value of safe at the last good round of requests. A good round can have cache misses, if the pool
	// tolerates them.
	lastGood int
	// proven is the most tokens that the residents have held in a good round of requests.
	proven int
	// growth is the share by which the current trial of a larger size last raised the size.
	growth float64
	// wait counts the good rounds that are left until the next trial of a larger size. patience is the wait that the
	// last failed trial has set.
	wait, patience int
	// skip counts the coming rounds to ignore, because their cache misses stem from before a change.
	skip int
	// afterBad says that the previous round of requests had too many cache misses.
	afterBad bool
}

// verdict is what a round of requests says about the estimated size of a KV cache.
type verdict struct {
	// A round is good if no prefixes were lost, and bad if computing them again has cost more than the larger
	// batches have saved. It can be neither.
	good, bad bool
	// lost is the share of the residents' prefixes that the server did not find in its cache.
	lost float64
	// used is the number of tokens that the residents hold, and wanted says that more room would have let other
	// conversations run.
	used   int
	wanted bool
}

func newCapacity(told, fixed int) capacity {
	return capacity{told: told, fixed: fixed, size: told, safe: told}
}

// given returns the cache size that the user has set, or else the size that the server reports, or 0.
func (c *capacity) given() int { return max(0, cmp.Or(c.fixed, c.told)) }

// tokens returns the number of tokens in the cache for a pool that has this share of the server.
func (c *capacity) tokens(share float64) int {
	size := cmp.Or(c.fixed, c.size)
	if size <= 0 {
		return unlimited
	}
	return max(1, int(share*float64(min(size, unlimited))))
}

// settle sets the estimated cache size, and takes it as safe. The next trial of a larger size begins after wait good
// rounds.
func (c *capacity) settle(size, wait int) {
	c.size = size
	c.safe = size
	c.wait = wait
	c.growth = 0
	c.skip = 1
	c.afterBad = false
}

// judge adjusts the estimated cache size after a round of requests.
func (c *capacity) judge(v verdict) {
	if c.skip > 0 {
		c.skip--
		return
	}
	if v.bad && 2*v.used < c.proven {
		// The cache has just kept 800,000 tokens, so misses with 100,000 are hardly a matter of its size. But
		// if they go on, another client may have taken it.
		c.proven -= c.proven / 20
		return
	}
	afterBad := c.afterBad
	c.afterBad = v.bad
	switch {
	case v.bad && c.size > c.safe:
		c.endProbe()
	case v.bad && (afterBad || v.lost > heavyLoss):
		// One slow tool can spoil a round, so the size shrinks only after two bad rounds, or after one with heavy
		// losses.
		tooLarge := min(v.used, cmp.Or(c.size, unlimited))
		c.settle(max(1, int(shrinkShare*float64(tooLarge))), 0)
		c.patience = 0
	case v.good:
		c.lastGood = c.safe
		c.proven = max(c.proven, v.used)
		c.wait--
		// If the residents hold 50,000 tokens of 350,000, their hits say nothing about a larger size.
		if c.wait < 0 && v.wanted && c.size > 0 && 10*v.used > 7*c.size {
			c.growth = min(maxGrowth, acceleration*c.growth+firstGrowth)
			c.size += 1 + int(c.growth*float64(c.size))
		}
	default:
		c.growth = 0
	}
}

// endProbe ends a trial of a larger cache size that has caused misses, and goes back to a safe size.
func (c *capacity) endProbe() {
	if found := int(safeShare * float64(c.size)); found > c.safe {
		// The trial has found more room. If it began at 175,000 tokens and failed at 420,000, the cache is larger than
		// it seemed.
		c.settle(found, leastWait/2)
		return
	}
	// The safe size was right. A trial of a larger size costs some cache misses, so the next one comes later.
	c.patience = min(max(2*c.patience, leastWait), longestWait)
	c.settle(c.safe, c.patience)
}

// bound lowers the estimated cache size to what the server's reported use of its cache (the gauge) allows, before any
// prefix is lost. The running requests hold at most what all residents do. So if the residents hold 380,000 tokens and
// the gauge shows 0.95, the cache has at most 400,000, whatever the server tells.
func (c *capacity) bound(used int, gauge float64) {
	if c.told == 0 || gauge < leastGauge {
		// If the server reports no cache size, replies are not sampled in parts. A long reply then holds far more
		// tokens than the pool counts, so the gauge proves nothing.
		return
	}
	most := int(float64(used) / gauge)
	// With offloading, the residents may hold more than the GPU, so only a bound below the reported size counts. A
	// bound far below it comes from the requests of other clients, and is ignored.
	if 20*most < 19*min(c.size, c.told) && 4*most > c.told {
		c.settle(most, leastWait/2)
	}
}

// forgive undoes the last shrinking of the estimated cache size, because new weights have emptied the cache and so
// caused the misses.
func (c *capacity) forgive() {
	if c.size > 0 && c.size < c.lastGood {
		c.settle(c.lastGood, 0)
	}
	c.skip = 2
}
