package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheTrainerWaitsForGroupsThatWouldGetTooStale(t *testing.T) {
	tr := trainer{groups: 2, staleness: 2}
	tr.untrained = []*submitted{{step: 1}, {step: 2, finished: true}, {step: 2}}
	assert.False(t, tr.hasBatch(2), "one group is no batch")
	tr.untrained[2].finished = true
	assert.True(t, tr.hasBatch(2), "the first group can still be trained at step 3")
	assert.False(t, tr.hasBatch(3))
	tr.untrained[0].finished = true
	assert.True(t, tr.hasBatch(3))
}
