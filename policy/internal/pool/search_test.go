package pool

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The searches are made for the request that the pool has asked about last, so a stale result would show.
func TestRememberedSearchesEqualPlainOnes(t *testing.T) {
	for _, c := range trafficCases {
		r := newTraffic(c.seed, c.servers, c.turnTokens)
		for call := range trafficCalls {
			r.call()
			if r.pool.waiting.Len() == 0 {
				continue
			}
			first := r.pool.waiting.top()
			if r.pool.longestPrefix(first) != plainLongestPrefix(first) {
				t.Fatalf("seed %d, call %d: another member has the longest prefix", c.seed, call)
			}
			for _, m := range r.pool.up {
				want := countLeading(first.keys, func(key uint64) bool { return m.blocks[key] > 0 })
				if got := m.sharedBlocks(first); got != want {
					t.Fatalf("seed %d, call %d: member %d shares %d blocks, want %d", c.seed, call, m.Server, got, want)
				}
			}
		}
		for salt, members := range r.pool.seenBy {
			want := slices.DeleteFunc(slices.Clone(r.pool.up), func(m *Member[int]) bool { return !m.seen.has(salt) })
			require.Len(t, members, len(want), "seed %d", c.seed)
			require.NotEmpty(t, want, "seed %d: a forgotten task stays in the index", c.seed)
		}
	}
}

func plainLongestPrefix(c *Conversation[int]) (best *Member[int]) {
	salt, longest := c.task.salt, 0
	for _, m := range c.pool.up {
		if m == c.avoid || !m.seen.has(salt) {
			continue
		}
		n := countLeading(c.keys, func(key uint64) bool { return m.seen.has(key ^ salt) })
		if salt != 0 {
			n++
		}
		if n > longest || n > 0 && n == longest && m.requests() < best.requests() {
			best = m
			longest = n
		}
	}
	return best
}

func countLeading(keys []uint64, isKnown func(uint64) bool) (n int) {
	for n < len(keys) && isKnown(keys[n]) {
		n++
	}
	return n
}
