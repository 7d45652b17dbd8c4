package repetition

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// loopsAt is the definition: it tries each period on the ids before end.
func loopsAt(ids []int32, end, size int) bool {
	for period := 1; end >= size && 4*period <= size; period++ {
		if slices.Equal(ids[end-size:end-period], ids[end-size+period:end]) {
			return true
		}
	}
	return false
}

func TestLoopsAreThoseOfTheDefinition(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	found := 0
	for range 5000 {
		var ids []int32
		for range 4 {
			pattern := make([]int32, 1+random.IntN(12))
			for i := range pattern {
				pattern[i] = random.Int32N(2)
			}
			ids = append(ids, slices.Repeat(pattern, 50)[:random.IntN(50)]...)
		}
		size, last := random.IntN(50), random.IntN(20)
		first, inLast := 0, false
		for end := len(ids); end > 0; end-- {
			if loopsAt(ids, end, size) {
				first = end
				inLast = inLast || end > len(ids)-last
			}
		}
		require.Equal(t, first, End(ids, size), "size %d in %v", size, ids)
		require.Equal(t, inLast, InLast(ids, last, size), "size %d in the last %d of %v", size, last, ids)
		found += min(1, first)
	}
	require.InDelta(t, 2500, found, 1500, "both answers must be common")
}

func BenchmarkEnd(b *testing.B) {
	ids := make([]int32, 30_000)
	for i := range ids {
		ids[i] = rand.Int32N(100)
	}
	for b.Loop() {
		End(ids, Advised)
	}
}
