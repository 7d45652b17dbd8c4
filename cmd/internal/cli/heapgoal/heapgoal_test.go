package heapgoal

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAHeapWithManyPointersMayGrowFurther(t *testing.T) {
	for _, mib := range []struct{ live, scanned, want uint64 }{{0, 0, 64}, {100, 10, 164}, {100, 30, 190}, {100, 100, 320}, {300, 100, 380}, {1000, 100, 1250}, {1000, 900, 1450}} {
		assert.Equal(t, mib.want<<20, goal(mib.live<<20, mib.scanned<<20), "%+v", mib)
	}
}

func TestAReadersHeapGrowsLittleWhateverItsPointers(t *testing.T) {
	for _, mib := range []struct{ live, scanned, want uint64 }{{8, 8, 32}, {60, 60, 84}, {1000, 900, 1250}} {
		assert.Equal(t, mib.want<<20, readerGoal(mib.live<<20, mib.scanned<<20), "%+v", mib)
	}
}

func TestGapsTakeAtMostHalfOfTheGrowth(t *testing.T) {
	assert.EqualValues(t, 150, besideGaps(180, 100, 30))
	assert.EqualValues(t, 140, besideGaps(180, 100, 500))
}
