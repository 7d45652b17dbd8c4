package training

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/order"
	"focus/internal/testkit/slowtest"
)

// Groups end in a random order, and some teach nothing. A steady trainer takes the same number of groups
// between its updates; an unsteady one does not.
func TestScheduleKeepsItsLimitAndLosesNoTask(t *testing.T) {
	for seed := range slowtest.Size[uint64](t, 50, 300) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := &schedule{maxStaleness: r.IntN(4), supply: newSupply(order.New("", []order.Source{{Rows: 200, Epochs: 1}}), 200, afterPlanned)}
		steady := seed%2 == 0
		size := 1 + r.IntN(8)
		batches := 1 + r.IntN(3)
		over, stalest := map[int]int{}, 0
		tick := func() (moved bool) {
			for g, _ := s.admit(); g != nil; g, _ = s.admit() {
			}
			playing := slices.DeleteFunc(slices.Clone(s.groups), func(g *group) bool { return g.result != nil })
			if len(playing) == 0 {
				return false
			}
			g := playing[max(r.IntN(len(playing)), r.IntN(len(playing)))] // old groups are slow
			g.result = new(result)
			if r.IntN(5) == 0 {
				s.remove(g)
				over[g.Row]++
			}
			return true
		}
		for step := 1; s.undelivered() > 0; step++ {
			if !steady {
				size = 1 + r.IntN(8)
			}
			var batch []*group
			for s.batchSize = size; batch == nil && s.undelivered() > 0; {
				s.awaited = min(size, s.undelivered())
				batch = s.take(s.awaited)
				if batch == nil {
					require.True(t, tick(), "seed %d: the batch waits and nothing plays", seed)
				}
			}
			for _, g := range batch {
				over[g.Row]++
				stalest = max(stalest, s.updates-g.admittedAt)
			}
			s.awaited = 0
			for range r.IntN(2 * size) {
				tick()
			}
			if step%batches == 0 {
				require.True(t, len(s.update()) == 0 || !steady, "seed %d: a steady trainer lost groups", seed)
			}
		}
		require.Equal(t, s.maxStaleness, stalest, "seed %d", seed)
		require.Equal(t, slices.Repeat([]int{1}, 200), slices.Collect(maps.Values(over)), "seed %d", seed)
	}
}
