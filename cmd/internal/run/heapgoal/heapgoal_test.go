package heapgoal

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAHeapWithManyPointersMayGrowFurther(t *testing.T) {
	for _, mib := range []struct{ live, scanned, want uint64 }{{0, 0, 64}, {100, 10, 164}, {100, 30, 190}, {100, 100, 196}, {1000, 100, 1250}, {1000, 900, 1450}} {
		assert.Equal(t, mib.want<<20, goal(mib.live<<20, mib.scanned<<20), "%+v", mib)
	}
}
