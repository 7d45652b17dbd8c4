package standstill

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyAGapOrAStoppedCallerIsAStandstill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := NewWatcher().FromNow()
		time.Sleep(shortest)
		require.NoError(t, check())
		time.Sleep(shortest + time.Millisecond)
		require.ErrorIs(t, check(), Err)

		var stopped atomic.Bool
		w := NewWatcher()
		stop := w.Start(stopped.Load)
		defer stop()
		before := w.FromNow()
		time.Sleep(time.Minute)
		require.NoError(t, before(), "the ticker has run")
		stopped.Store(true)
		time.Sleep(time.Minute)
		meanwhile := w.FromNow()
		time.Sleep(time.Minute)
		require.ErrorIs(t, before(), Err)
		require.NoError(t, meanwhile())
	})
}

func TestASlowLookAtTheCallerIsNoStandstill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatcher()
		stop := w.Start(func() bool {
			time.Sleep(3 * shortest)
			return false
		})
		defer stop()
		check := w.FromNow()
		time.Sleep(time.Minute)
		require.NoError(t, check())
	})
}

func TestAMemoKeepsNothingThatAStandstillHasTouched(t *testing.T) {
	errTooSlow := errors.New("the reference solution is too slow")
	for name, c := range map[string]struct {
		unwatched        bool
		slowCalls, calls int
		// first and second are the errors of two calls of Get.
		first, second error
	}{
		"the work is only slow":    {slowCalls: 1, calls: 1, first: errTooSlow, second: errTooSlow},
		"one standstill":           {unwatched: true, slowCalls: 1, calls: 2},
		"standstills in each call": {unwatched: true, slowCalls: MaxRepeats + 1, calls: MaxRepeats + 2, first: Err},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := Memo[string, int]{unwatched: c.unwatched}
			calls := 0
			compute := func() (int, error) {
				calls++
				if calls > c.slowCalls {
					return 1, nil
				}
				time.Sleep(time.Minute)
				return 0, errTooSlow
			}
			for _, want := range []error{c.first, c.second} {
				_, err := m.Get(t.Context(), "task", compute, func(err error) bool { return errors.Is(err, errTooSlow) })
				require.ErrorIs(t, err, want, name)
			}
			require.Equal(t, c.calls, calls, name)
		})
	}
}
