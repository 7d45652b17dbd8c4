package server

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	update "focus/policy/internal/weights"
)

func TestObserverWritesALabelAndTellsTheFleetOfIt(t *testing.T) {
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		ob := observerOf(t, f)
		a := f.all()[0]
		now, takes, err := ob.relabel(t.Context(), a, observedState{}, update.Label{Name: "v2"})
		require.NoError(t, err)
		require.True(t, takes)
		require.Equal(t, "v2", now.Name)
		machines.with("a", func(m *machine) { assert.Equal(t, "v2", m.label) })

		_, err = ob.askWeights(t.Context(), a)
		require.NoError(t, err)
		require.Equal(t, "up stale", statesOf(f))
	})
}

func TestObserverLeavesOutAReplicaThatDoesNotAnswer(t *testing.T) {
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		ob := observerOf(t, f)
		machines.with("b", func(m *machine) { m.cut = true })
		states := ob.observeAll(t.Context(), f.all(), ob.readState)
		require.Equal(t, f.all()[:1], slices.Collect(maps.Keys(states)))
		ob.ejectIfSilent(f.all()[1])
		require.Equal(t, "up down", statesOf(f))
	})
}
