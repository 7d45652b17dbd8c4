package order

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachEpochHasEachRowOnceAndSharesFollowTheWeights(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for round := range 200 {
		sources := make([]Source, 1+r.IntN(4))
		total := 0.0
		all := 0
		for i := range sources {
			s := Source{Name: strconv.Itoa(i), Rows: 1 + r.IntN(60), Epochs: 1 + r.IntN(3), Weight: float64(round%2) * (0.1 + r.Float64()), Shuffle: r.IntN(2) == 0}
			sources[i] = s
			total += s.weight()
			all += s.Rows * s.Epochs
		}
		o := New("seed", sources)
		seen := map[Pick]bool{}
		given := make([]int, len(sources))
		n := o.Len()
		for at := range n {
			p := o.Next()
			s := sources[p.Source]
			require.True(t, !seen[p] && p.Row < s.Rows && p.Epoch < s.Epochs && p.Epoch == given[p.Source]/s.Rows, "%v of %v", p, sources)
			seen[p] = true
			given[p.Source]++
			require.InDelta(t, float64(at+1)*s.weight()/total, given[p.Source], 2, "%v", sources)
		}
		require.Equal(t, given, o.Shares(n))
		if round%2 == 0 {
			require.Equal(t, all, n, "without weights every task is played")
		}
	}
}

func TestShufflingIsUniformOverEpochs(t *testing.T) {
	o, orders := New("seed", []Source{{Rows: 4, Epochs: 1, Shuffle: true}}), map[[4]int]int{}
	for range 24 * 200 {
		orders[[4]int{o.Next().Row, o.Next().Row, o.Next().Row, o.Next().Row}]++
	}
	require.Len(t, orders, 24)
	for order, n := range orders {
		require.InDelta(t, 200, n, 55, "%v", order) // four standard deviations
	}
}

func TestFromGivesThePicksThatFollow(t *testing.T) {
	for _, shuffle := range []bool{false, true} {
		const rows = 300
		o := New("seed", []Source{{Rows: 1, Epochs: 1}, {Name: "b", Rows: rows, Epochs: 2, Shuffle: shuffle}})
		for range 2 {
			var epoch []Pick
			for range rows {
				epoch = append(epoch, o.NextOf(1))
			}
			for i, p := range epoch {
				require.Equal(t, epoch[i:min(i+3, rows)], o.From(p, 3))
			}
		}
	}
}
