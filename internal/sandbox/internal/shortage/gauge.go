package shortage

import (
	"time"

	"focus/internal/host/hostlimit"
)

const (
	// The gauges are read at most every minPause, and at least every maxPause.
	minPause = 2 * time.Millisecond
	maxPause = 100 * time.Millisecond

	// These are taken in a second at most. They set the pause between two readings.
	fastestBytes     = 32 << 30
	fastestInodes    = 400_000
	fastestProcesses = 40_000
	// These are assumed for a reading that comes late, if no counter tells more. It is late when the
	// cores are busy, and then the sandboxes are slow too.
	usualBytes  = 2 << 30
	usualInodes = 25_000
	// This is assumed unless a command has failed. Otherwise no command would end on a busy host with few inodes.
	slowInodes = 2_500

	// Below these margins a resource counts as used up. A file system can refuse a write before it shows 0.
	marginBytes     = 32 << 20
	marginInodes    = 1024
	marginProcesses = 4
	// With less memory left for files, the kernel reads the code of programs from the disk again and again.
	marginMemory = 128 << 20
	// memoryPause is the time between two readings of the memory. They are dear, and matter only for time limits.
	memoryPause = 250 * time.Millisecond
)

// level is how much of a resource there is. Both numbers are [hostlimit.Unlimited] if it has no limit.
type level struct{ free, size int64 }

func noLimit() level { return level{hostlimit.Unlimited, hostlimit.Unlimited} }

// tighter returns the level that has less free.
func (l level) tighter(other level) level {
	if other.free < l.free {
		return other
	}
	return l
}

// gauge watches a resource for which the kernel counts no failures.
type gauge struct {
	margin, fastest int64
	last            level
}

// low reports whether next to nothing is free. The margin of a small disk is small too, so that it can be used.
func (g *gauge) low(l level) bool { return l.free < min(g.margin, l.size/16+1) }

// update takes a reading, and reports whether the resource may have been used up since the last one.
// taken is the most that can have been taken meanwhile.
func (g *gauge) update(now level, taken int64) bool {
	before := g.last
	g.last = now
	// A temporary file can fill the disk and be gone again before this reading.
	return g.low(now) || g.low(before) || taken >= before.free
}

// pause returns how long it takes at least to use up what is free.
func (g *gauge) pause() time.Duration {
	seconds := min(float64(g.last.free)/float64(g.fastest), maxPause.Seconds())
	return max(minPause, time.Duration(seconds*float64(time.Second)))
}

// within returns what is taken in a time at a rate for each second.
func within(elapsed time.Duration, rate int64) int64 { return int64(elapsed.Seconds() * float64(rate)) }
