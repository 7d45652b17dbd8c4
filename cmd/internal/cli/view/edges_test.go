package view

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnOpenEndIsNoRolloutOfItsEdge(t *testing.T) {
	require.Equal(t, 4, (&edge{ends: leafCounts{All: 5, Open: 1}}).RolloutCount())
}
