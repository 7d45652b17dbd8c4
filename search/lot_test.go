package search

import (
	"errors"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// stopsOf draws 2,000 lots at one node, and returns which have stopped. The function fails once after that if reruns.
func stopsOf(t *testing.T, id rollout.TreeID, c Config, reruns int) (stops []bool) {
	f := Func{Budget: Cost{Leaves: 4000}, Run: body(func(t *FuncTree) error {
		first := expand(t, Fork{From: t.Root.Times(1), Steps: 1})[0].End()
		stops = nil
		for _, path := range expand(t, Fork{From: first.Times(2000), Chance: 0.1}) {
			stops = append(stops, path.End().Stopped())
		}
		reruns--
		if reruns >= 0 {
			return errors.New("once more")
		}
		return nil
	}).run}
	s, err := New(NewTree(id, rollout.Task{ID: "t"}), f.Strategy(), c)
	require.NoError(t, err)
	for !s.Done() {
		if err := s.Plan(t.Context(), Abilities{}); err != nil {
			require.EqualError(t, err, "once more")
		}
		for x, ok := s.Next(); ok; x, ok = s.Next() {
			result := follow(s.Tree().Node(x.From), x, threeTurns)
			if x.Stopped {
				require.ErrorContains(t, s.Apply(result), "it was stopped at random")
				result.Path = []Checkpoint{x.Stop(s.Tree().Node(x.From).State)}
			}
			require.NoError(t, s.Apply(result))
		}
	}
	for n := range s.Tree().Nodes() {
		require.False(t, n.Pruned, "each stopped branch counts")
	}
	return stops
}

func TestALotHasItsChanceAndDependsOnlyOnTheSeedAndTheTask(t *testing.T) {
	stops := stopsOf(t, "a", Config{Seed: "1"}, 0)
	survivors := 0
	for _, isStopped := range stops {
		if !isStopped {
			survivors++
		}
	}
	assert.InDelta(t, 200, survivors, 4*math.Sqrt(2000*0.1*0.9))
	assert.Equal(t, stops, stopsOf(t, "a", Config{Seed: "1"}, 1))
	assert.NotEqual(t, stops, stopsOf(t, "a", Config{Seed: "2"}, 0))
	assert.NotEqual(t, stops, stopsOf(t, "b", Config{Seed: "1"}, 0))
	assert.NotContains(t, stopsOf(t, "a", Config{SparesAll: true}, 0), true)
}

func TestAChanceIsRefusedWhereItCannotBeRight(t *testing.T) {
	rounds := NewRounds(&View{tree: NewTree("tree", rollout.Task{})})
	for want, picks := range map[string][]Pick{
		"must be from 0.001 to 1":  {{Chance: -0.1}, {Chance: 0.0001}, {Chance: 1.5}, {Chance: math.NaN()}},
		"goes on as it is":         {{Chance: 0.5, Probe: true}, {Chance: 0.5, Apart: true}, {Chance: 0.5, Hint: &rollout.Hint{Begin: "a"}}},
		"the root has no turn yet": {{Chance: 0.5}},
	} {
		for _, how := range picks {
			assert.ErrorContains(t, rounds.Add([]NodeID{Root}, how), want)
		}
	}
	assert.NoError(t, rounds.Add([]NodeID{Root}, Pick{Chance: 1}))
}
