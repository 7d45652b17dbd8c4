package order

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRestsGrowToTheLimitAndEndWithSpread(t *testing.T) {
	m := New("1", []Source{{Rows: 200, Epochs: 100, MaxRest: 12}}).Memory()
	flat, epochs := Outcome{Scored: 2, Flat: true}, make([]int, 200)
	for i, c := range []struct {
		outcome           Outcome
		shortest, longest int
	}{{flat, 2, 3}, {Outcome{Scored: 1, Flat: true}, 0, 0}, {flat, 5, 9}, {flat, 6, 12}, {flat, 6, 12}, {Outcome{Scored: 2}, 0, 0}, {flat, 2, 3}} {
		shortest, longest := 100, 0
		for row, played := range epochs {
			m.Learn(Pick{Row: row, Epoch: played}, c.outcome)
			m.Learn(Pick{Row: row, Epoch: played}, c.outcome) // a batch that was lost comes again
			rest := 0
			for m.Rests(Pick{Row: row, Epoch: played + rest + 1}) {
				rest++
			}
			epochs[row] = played + rest + 1
			shortest = min(shortest, rest)
			longest = max(longest, rest)
		}
		require.Equal(t, []int{c.shortest, c.longest}, []int{shortest, longest}, "group %d", i)
	}
}
