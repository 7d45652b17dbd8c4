package shared

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
)

// A resumed run must see what it saw before, so these are the numbers of the manual.
func TestAGroupSeesThoseAFixedDistanceBeforeIt(t *testing.T) {
	for position, want := range map[int]int{0: 0, 31: 0, 32: 1, 128: 97, 400: 301, 16384: 12289, 100_000: 95905} {
		require.Equal(t, want, Visible(position), "position %d", position)
	}
}

func TestBadAdditionsAreRefused(t *testing.T) {
	for want, a := range map[string]dataset.SharedAddition{
		"amount is NaN":         {Amount: math.NaN()},
		"amount is -1e+21":      {Amount: -1e21},
		"keep is NaN":           {Keep: math.NaN()},
		"keep is 1.5":           {Keep: 1.5},
		"keep is -0.5":          {Keep: -0.5},
		"at most 128 bytes":     {Name: strings.Repeat("é", 65)},
		`name is "\xff", and m`: {Name: "\xff"},
	} {
		var l Additions
		require.ErrorContains(t, l.Add(a), want)
		require.Empty(t, l.List)
	}
}

func TestNamesAndAdditionsAreBounded(t *testing.T) {
	l := Additions{Seen: Values{"old": 1}}
	for i := range 1023 {
		require.NoError(t, l.Add(dataset.SharedAddition{Name: strconv.Itoa(i)}))
	}
	require.ErrorContains(t, l.Add(dataset.SharedAddition{Name: "new"}), "already 1024")
	require.NoError(t, l.Add(dataset.SharedAddition{Name: "0"}))
	for range 4096 - 1024 {
		require.NoError(t, l.Add(dataset.SharedAddition{Name: "old"}))
	}
	require.ErrorContains(t, l.Add(dataset.SharedAddition{Name: "old"}), "4096 times")
}
