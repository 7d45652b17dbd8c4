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
		old, now := Header{Weights: c.old, Model: "m"}, Header{Weights: c.now, Model: "m"}
		assert.Len(t, old.Differences(now), c.differences, "%s and %s", c.old, c.now)
	}
}
