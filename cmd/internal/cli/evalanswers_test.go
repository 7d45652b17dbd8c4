package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/search"
)

func TestWhichSearchesMayReadRewards(t *testing.T) {
	assert.False(t, mayReadRewards(search.Group{Size: 2}.Strategy()))
	assert.False(t, mayReadRewards(search.BestFirst{Rank: search.ByEstimate}.Strategy()))
	assert.True(t, mayReadRewards(search.BestFirst{Rank: search.ByFrontier, ValueWeight: 1}.Strategy()))
	assert.True(t, mayReadRewards(search.PUCT{Step: 1}.Strategy()))
}
