package heapgoal

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestALargerHeapGrowsByASmallerShare(t *testing.T) {
	for mib, want := range map[uint64]int{0: 400, 16: 400, 64: 100, 128: 50, 4096: 50} {
		assert.Equal(t, want, percent(mib<<20), "%d MiB", mib)
	}
}
