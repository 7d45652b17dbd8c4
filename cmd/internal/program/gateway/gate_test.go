package gateway

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestGateWaitsForItsHandlersAndLetsNoNewOneIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &gate{ctx: t.Context()}
		require.True(t, g.enter())
		var closed atomic.Bool
		go func() {
			g.close()
			closed.Store(true)
		}()
		synctest.Wait()
		require.False(t, closed.Load())
		require.False(t, g.enter())
		g.leave()
		synctest.Wait()
		require.True(t, closed.Load())
	})
}

func TestGateHoldsHandlersUntilASlotIsFreeOrItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		g := &gate{ctx: ctx, slots: make(chan struct{}, 1)}
		require.True(t, g.takeSlot())
		gotSlot := make(chan bool, 2)
		for range 2 {
			go func() { gotSlot <- g.takeSlot() }()
		}
		synctest.Wait()
		require.Empty(t, gotSlot)
		g.freeSlot()
		require.True(t, <-gotSlot)
		cancel()
		require.False(t, <-gotSlot)
		require.False(t, g.enter())
	})
}
