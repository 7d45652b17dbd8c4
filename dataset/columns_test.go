package dataset

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestASlabHandsOutZerosThatDoNotOverlap(t *testing.T) {
	var s slab[int32]
	for _, sizes := range [][]int{{0, 3, 5}, {4, 0, 4}, {6, 6, 1}, {1}} {
		var lists [][]int32
		for i, n := range sizes {
			list := s.take(n)
			require.Equal(t, make([]int32, n), list, "list %d of %v", i, sizes)
			require.Equal(t, n, cap(list), "an append would write to the next list")
			setAll(list, int32(i+1))
			lists = append(lists, list)
		}
		for i, list := range lists {
			for _, item := range list {
				require.EqualValues(t, i+1, item, "list %d of %v", i, sizes)
			}
		}
		s.reset()
	}
}

func TestRowsInRecycledMemoryAreTheSame(t *testing.T) {
	want := build(t, failedGroup("a"))
	for range 4 {
		got := build(t, failedGroup("a"))
		require.Equal(t, want.Samples, got.Samples)
		require.Equal(t, want.Nodes, got.Nodes)
		for _, s := range got.Samples {
			setAll(s.SampledMask, 7)
			setAll(s.Logprobs, 7)
		}
		got.Recycle()
	}
}
