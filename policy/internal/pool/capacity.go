package pool

import "cmp"

const (
	// unlimited is the size of a cache about which nothing is known.
	unlimited = 1 << 30
	// Misses set in steeply, so a size with many of them shrinks only to shrinkShare. A probe has also grown
	// in the rounds until its misses showed, so safeShare of its size is safe.
	shrinkShare, safeShare = 0.85, 0.82
	// leastGauge is the use of a cache below which the server's gauge says too little about its size.
	leastGauge = 0.6
	// heavyLoss is the part of the prefixes whose loss in a single round shrinks the size.
	heavyLoss = 0.15
	// Each good round of a probe grows the size faster than the one before. It takes 10 rounds to add 15 %,
	// and 15 to double it.
	firstGrowth, acceleration, maxGrowth = 0.001, 1.35, 0.16
	// The good rounds before the next probe double with each probe that has failed, within these bounds.
	leastWait, longestWait = 32, 256
)

// capacity is the number of tokens that a server's cache can keep for conversations. It starts with what
// the server tells. It shrinks while the residents miss their prefixes. While they do not, and others wait, it
// probes a larger size. All sizes are for the whole server.
type capacity struct {
	// told is the size that the server gives, or 0. fixed is the argument of [Pool.FixCacheSize].
	told, fixed int
	// size is in force, and safe is the size to which a probe returns. 0 is no limit.
	size, safe int
	// lastGood is what safe was at the last good round.
	lastGood int
	// proven is the most that the residents have held in a good round.
	proven int
	// growth is the last step of the present probe.
	growth float64
	// wait counts the good rounds until the next probe. patience is what the last failed probe has set it to.
	wait, patience int
	// skip counts the coming rounds whose misses are from before a change.
	skip int
	// afterBad says that the last round was bad.
	afterBad bool
}

// verdict is what a round of requests says about the size.
type verdict struct {
	// A round is good if no prefixes were lost, and bad if computing them again has cost more than the larger
	// batches have saved. It can be neither.
	good, bad bool
	// lost is the part of the residents' prefixes that was not found.
	lost float64
	// used is what the residents hold, and wanted says that more room would have let others run.
	used   int
	wanted bool
}

func newCapacity(told, fixed int) capacity {
	return capacity{told: told, fixed: fixed, size: told, safe: told}
}

// given returns the size that the user or else the server gives, or 0.
func (c *capacity) given() int { return max(0, cmp.Or(c.fixed, c.told)) }

// tokens returns the size for a pool that has a share of the server.
func (c *capacity) tokens(share float64) int {
	size := cmp.Or(c.fixed, c.size)
	if size <= 0 {
		return unlimited
	}
	return max(1, int(share*float64(min(size, unlimited))))
}

// settle sets the size. The next probe begins after a number of good rounds.
func (c *capacity) settle(size, wait int) {
	c.size = size
	c.safe = size
	c.wait = wait
	c.growth = 0
	c.skip = 1
	c.afterBad = false
}

// judge changes the size after a round.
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
		// One slow tool can spoil a round, so it takes two, or one with heavy losses.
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

// endProbe goes back from a size that has caused misses.
func (c *capacity) endProbe() {
	if found := int(safeShare * float64(c.size)); found > c.safe {
		// The probe began at 175,000 tokens and failed at 420,000, so the cache is larger than it seemed.
		c.settle(found, leastWait/2)
		return
	}
	// The safe size was right. A probe costs some misses, so the next one comes later.
	c.patience = min(max(2*c.patience, leastWait), longestWait)
	c.settle(c.safe, c.patience)
}

// bound lowers the size to what the server's gauge allows, before any prefix is lost. The running requests hold
// at most what all residents do. So if those hold 380,000 tokens and the gauge shows 0.95, the cache has at
// most 400,000, whatever the server tells.
func (c *capacity) bound(used int, gauge float64) {
	if c.told == 0 || gauge < leastGauge {
		// Without a told size, replies are not sampled in parts. A long one then holds far more than is counted.
		return
	}
	most := int(float64(used) / gauge)
	// With offload, the residents may hold more than the GPU, so only a bound below the told size counts.
	// One that is far below comes from the requests of other clients.
	if 20*most < 19*min(c.size, c.told) && 4*most > c.told {
		c.settle(most, leastWait/2)
	}
}

// forgive takes back what the last misses have caused, because new weights have emptied the cache.
func (c *capacity) forgive() {
	if c.size > 0 && c.size < c.lastGood {
		c.settle(c.lastGood, 0)
	}
	c.skip = 2
}
