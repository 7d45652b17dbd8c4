package server

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// The caller loses its servers while it waits for the answer to a step of an update.
func TestAGuardStopsAnUpdateBetweenAnyTwoSteps(t *testing.T) {
	steps := []string{"/pause", "/update_weight_version", "/collective_rpc", "/resume"}
	errLost := errors.New("another process has the servers")
	for _, last := range steps[:3] {
		afterAnUpdate(t, func(t *testing.T, f *farm, p *Policy, folder string) {
			var lostAt atomic.Pointer[machine]
			p.Abilities().Backend.GuardUpdates(func() error {
				if lostAt.Load() != nil {
					return errLost
				}
				return nil
			})
			f.onRequest(func(m *machine, path string) {
				if lostAt.Load() == m && slices.Contains(steps, path) {
					t.Errorf("%s was sent after %s", path, last)
				}
				if path == last {
					lostAt.CompareAndSwap(nil, m)
				}
			})
			require.ErrorIs(t, p.LoadWeights(t.Context(), folder, "2"), errLost)
		})
	}
}
