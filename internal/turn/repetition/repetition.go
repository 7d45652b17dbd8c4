// Package repetition finds loops in the ids of a reply.
//
// A loop of size n is n ids in a row that repeat one pattern exactly, at least [Copies] times. Where a loop is
// complete depends only on the ids up to there. So it does not matter how far a server has sampled, or in which parts.
package repetition

import "focus/rollout"

const (
	// Copies is how often a pattern must come. A program that is written again two or three times is no loop.
	Copies = 4
	// Advised is the size that the manual advises. An empty grid of 30 by 30 in JSON has about 2,700 ids.
	Advised = 3000
	// Least is the smallest size that a job may set.
	Least = 16
)

// End returns how many of ids it takes to complete their first loop of a size. It returns 0 if they have none, or
// if size is 0. The time is linear in the number of ids.
func End(ids []rollout.TokenID, size int) int {
	longest := size / Copies
	if longest < 1 || len(ids) < size {
		return 0
	}
	// Each loop covers a whole block, and so the block has two copies of its pattern. By the theorem of Fine and
	// Wilf, the shortest period of that block is then a period of the whole loop.
	block := 2 * longest
	borders := make([]int32, block)
	for at := 0; at+block <= len(ids); at += block {
		period := shortestPeriod(ids[at:at+block], borders)
		if period > longest {
			continue
		}
		start, end := at, at+block
		for start > 0 && ids[start-1] == ids[start-1+period] {
			start--
		}
		for end < len(ids) && ids[end] == ids[end-period] {
			end++
		}
		if end-start >= size {
			return start + size
		}
	}
	return 0
}

// InLast reports whether one of the last n of ids completes a loop of a size.
func InLast(ids []rollout.TokenID, n, size int) bool {
	return size > 0 && End(ids[max(0, len(ids)-n-size+1):], size) > 0
}

// shortestPeriod uses the failure function of Knuth, Morris and Pratt, for which borders is the memory.
func shortestPeriod(ids []rollout.TokenID, borders []int32) int {
	var border int32
	for i := 1; i < len(ids); i++ {
		for border > 0 && ids[i] != ids[border] {
			border = borders[border-1]
		}
		if ids[i] == ids[border] {
			border++
		}
		borders[i] = border
	}
	return len(ids) - int(border)
}
