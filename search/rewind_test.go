package search

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAWrappedRewindRefusesAnotherThreshold(t *testing.T) {
	s := DefaultRewind().Strategy()
	s.Passes[1].Allocator = struct{ Allocator }{s.Passes[1].Allocator}
	_, err := Spread{SolvedAbove: new(0.5)}.On(s)
	require.NoError(t, err)
	_, err = Spread{SolvedAbove: new(0.9)}.On(s)
	require.ErrorContains(t, err, "before you wrap")
}
