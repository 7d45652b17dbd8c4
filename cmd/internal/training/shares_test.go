package training

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/order"
)

// The first source is slow, and the filter drops half of the groups of the second. Some batches are lost.
func TestEveryBatchHasTheSharesOfTheWeights(t *testing.T) {
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		weights, times := []int{1 + r.IntN(3), 1 + r.IntN(3), 1 + r.IntN(2)}, 1+r.IntN(2)
		var sources []order.Source
		size := 0
		for _, w := range weights {
			sources = append(sources, order.Source{Rows: 60, Epochs: 1, Weight: float64(w)})
			size += times * w
		}
		s := &schedule{maxStaleness: r.IntN(4), batchSize: size, supply: newSupply(order.New("", sources), 0, afterEpochs)}
		over, loses := map[order.Pick]bool{}, seed%4 == 0
		tick := func() bool {
			for g, _ := s.admit(); g != nil; g, _ = s.admit() {
			}
			playing := slices.DeleteFunc(slices.Clone(s.groups), func(g *group) bool { return g.result != nil })
			if len(playing) == 0 {
				return false
			}
			g := playing[r.IntN(len(playing))]
			if g.Source == 0 && r.IntN(8) > 0 {
				return true
			}
			g.result = new(result)
			if g.Source == 1 && r.IntN(2) == 0 {
				s.remove(g)
				over[g.Pick] = true
			}
			return true
		}
		next := func() (batch []*group) {
			for s.awaited = size; batch == nil; batch = s.take(size) {
				if places, _ := s.places(size, s.groups); len(places) < size {
					return nil
				}
				if !tick() {
					batch = s.take(size)
					require.NotNil(t, batch, "seed %d: the batch waits and nothing plays", seed)
					break
				}
			}
			s.awaited = 0
			return batch
		}
		for batch := next(); batch != nil; batch = next() {
			require.Equal(t, []int{times * weights[0], times * weights[1], times * weights[2]}, s.count(batch), "seed %d", seed)
			lost := loses && r.IntN(4) == 0
			for _, g := range batch {
				require.False(t, over[g.Pick], "seed %d: %v comes twice", seed, g.Pick)
				require.LessOrEqual(t, s.updates-g.admittedAt, s.maxStaleness, "seed %d", seed)
				over[g.Pick] = !lost
				if lost {
					s.giveBack([]pendingTask{g.pendingTask})
				}
			}
			for range r.IntN(2 * size) {
				tick()
			}
			if places, _ := s.places(s.demand(s.maxStaleness), s.groups); len(places) < s.demand(s.maxStaleness) {
				loses = true // the last groups of the other sources have no place
			}
			require.True(t, len(s.update()) == 0 || loses, "seed %d: a steady trainer lost groups", seed)
		}
		require.Greater(t, slices.Max(s.order.Given()), 60-times*3, "seed %d: it ends only when a source has less than its share left", seed)
	}
}

func TestSharesOutliveARestartAndTheirEndIsSaid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := []string{"tasks.count=0", "mix=[{name: a, weight: 3, tasks: {count: 12}}, {name: b, weight: 1, tasks: {count: 12}}]"}
		shares := map[string]float64{"sources/a/groups": 3, "sources/b/groups": 1, "sources/b/rollouts": 2, "sources/a/dropped/zero_spread": 0}
		s, _ := start(t, newModel(), t.TempDir(), 2, keys...)
		first := take(t, s, 4)
		require.Subset(t, first.Metrics, shares)
		require.Equal(t, first.Metrics["sources/a/reward/mean"], first.Metrics["sources/a/reward"])
		synctest.Wait()
		state, err := s.State()
		require.NoError(t, err)
		require.Equal(t, [][2]int{{9, 3}, {3, 1}}, state.Sources)

		released := state
		released.Sources = nil
		for _, state := range []State{state, released} {
			s, _ = start(t, newModel(), t.TempDir(), 2, keys...)
			require.NoError(t, s.Restore(t.Context(), state))
			for range 3 {
				require.Subset(t, take(t, s, 4).Metrics, shares)
			}
			_, err = s.Batch(t.Context(), 4)
			require.ErrorIs(t, err, ErrNoTasksLeft)
			require.ErrorContains(t, err, "The source a has no task left")
		}
		state.Sources[0][0]++
		require.ErrorContains(t, s.Restore(t.Context(), state), "its sources")
	})
}

func TestWithoutWeightsEveryTaskComes(t *testing.T) {
	s := &schedule{batchSize: 1, awaited: 1, supply: newSupply(order.New("", []order.Source{{Rows: 4, Epochs: 1}, {Rows: 4, Epochs: 1}}), 8, afterEpochs)}
	var got []int
	for g, _ := s.admit(); g != nil; g, _ = s.admit() {
		g.result = new(result)
		if g.Source == 0 && g.Row > 0 {
			s.remove(g)
		} else {
			got = append(got, s.take(1)[0].Source)
		}
	}
	require.Equal(t, []int{0, 1, 1, 1, 1}, got)
}
