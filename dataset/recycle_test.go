package dataset

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRecycledMemoryKeepsItsContentAndIsOtherwiseZero(t *testing.T) {
	var r recycler
	for range 3 {
		b := r.Allocate(0)
		for _, size := range []int{64, 192, 256, 64, 128, 4096} {
			want := make([]byte, size)
			copy(want, b)
			b = r.Reallocate(size, b)
			require.Equal(t, want, b)
			setAll(b, 7)
		}
		r.Free(b)
	}
}
