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

// forgetful has other traits than the allocator that it wraps.
type forgetful struct{ Allocator }

func (forgetful) Traits() Traits { return Traits{Inner: true} }

func TestAWrapperThatLosesItsTraitsIsRefused(t *testing.T) {
	for _, s := range []Strategy{DefaultRewind().Strategy(), Func{}.Strategy()} {
		last := &s.Passes[len(s.Passes)-1]
		last.Allocator = forgetful{last.Allocator}
		require.ErrorContains(t, s.Validate(), "but not its traits")
	}
}
