package tally

import (
	"maps"
	"math"
	"slices"
)

// Scales counts the groups that GRPO has divided by their standard deviation, by the range of their rewards. The key k
// stands for a range of about 2^k. Counts of ranges add up across workers and resumes, in any order.
type Scales map[int]int

const (
	// A group is wide if its range is among the largest: one in wideShare, and at least leastWide. So a rare outlier does
	// not set the scale.
	wideShare, leastWide = 20, 5
	// A group is narrow if its key is at least narrowBelow under that of each wide group. Its range is then less than an
	// eighth of theirs.
	narrowBelow = 4
	// Narrow groups are frequent if they are one in narrowShare, and at least leastNarrow.
	narrowShare, leastNarrow = 10, 20
)

// Scale counts a group that was divided by its standard deviation. width is the range of its rewards, above 0.
func (c *Counters) Scale(width float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	count((*map[int]int)(&c.t.Scales), int(math.Round(math.Log2(width))), 1)
}

// Magnified describes the groups in which GRPO has made a full advantage of a small difference.
type Magnified struct {
	// Narrow counts these groups, and Groups all that were divided.
	Narrow, Groups int
	// Below is above the range of each narrow group. Wide is about the range of the wide groups.
	Below, Wide float64
}

// Magnified reports whether the rewards often differ on a second, much smaller scale, as a penalty beside a success does.
func (s Scales) Magnified() (Magnified, bool) {
	var m Magnified
	for _, n := range s {
		m.Groups += n
	}
	wide := s.keyOfRank(max(leastWide, m.Groups/wideShare))
	edge := wide - narrowBelow
	for key, n := range s {
		if key <= edge {
			m.Narrow += n
		}
	}
	m.Below = math.Exp2(float64(edge) + 0.5)
	m.Wide = math.Exp2(float64(wide))
	isFrequent := m.Narrow >= leastNarrow && m.Narrow*narrowShare >= m.Groups
	// Continuous rewards have narrow groups too, above all in groups of two. But they have about as many groups whose
	// range is a little larger, and two scales leave a gap there.
	hasGap := m.Narrow > 3*(s[edge+1]+s[edge+2])
	return m, isFrequent && hasGap
}

// keyOfRank returns the key of the group with the rank-th largest range, or the smallest key if there are fewer groups.
func (s Scales) keyOfRank(rank int) (found int) {
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(s))) {
		found = key
		rank -= s[key]
		if rank <= 0 {
			break
		}
	}
	return found
}
