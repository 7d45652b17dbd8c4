package wiring

import (
	"testing"

	"github.com/stretchr/testify/assert"

	contexts "focus/context"
	"focus/search"
)

type changed struct {
	contexts.AppendOnly
	change func(*contexts.Abilities)
}

func (m changed) Abilities() contexts.Abilities {
	can := m.AppendOnly.Abilities()
	m.change(&can)
	return can
}

func TestAWrapperCanGiveOneReplyPlacesToBranch(t *testing.T) {
	onlyAtRoot := func(change func(*contexts.Abilities)) bool {
		return ForksOnlyAtRoot(search.Strategy{Passes: []search.Pass{{Allocator: search.Beam{}}}}, changed{change: change}, true)
	}
	assert.True(t, onlyAtRoot(func(*contexts.Abilities) {}))
	assert.False(t, onlyAtRoot(func(can *contexts.Abilities) { can.Segmentation = &contexts.Segmentation{Tokens: 8} }))
	assert.False(t, onlyAtRoot(func(can *contexts.Abilities) { can.Compacts, can.InReply = true, true }))
}
