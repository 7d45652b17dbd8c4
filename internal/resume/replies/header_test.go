package replies

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestOldNamesOfTheSameWeightsAreNoDifference(t *testing.T) {
	for _, c := range []struct {
		old, now    rollout.PolicyVersion
		differences int
	}{
		{"default", "m", 0}, {"v3", "v3+m", 0},
		{"default", "v3", 1}, {"v3", "m", 1}, {"v3", "v4+m", 1}, {"v3", "v3+other", 1},
	} {
		t.Run(string(c.old)+" and "+string(c.now), func(t *testing.T) {
			old := Header{Weights: c.old, Model: "m"}
			assert.Len(t, old.Differences(Header{Weights: c.now, Model: "m"}), c.differences)
		})
	}
}
