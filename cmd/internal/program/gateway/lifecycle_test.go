package gateway

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

func TestLifecycleKeepsTheCauseThatHasEndedTheSession(t *testing.T) {
	first, second := errors.New("first"), errors.New("second")
	for _, c := range []struct {
		name   string
		events func(l *lifecycle, stopJob func())
		err    error
		limit  rollout.StopReason
		// othersGoOn says that other models still take requests.
		othersGoOn bool
	}{
		{name: "the first failure counts", err: first, othersGoOn: true, events: func(l *lifecycle, _ func()) {
			l.fail(first)
			l.fail(second)
			l.failOther("judge", second)
		}},
		{name: "an error after the program's end is no failure", othersGoOn: true, events: func(l *lifecycle, _ func()) {
			l.close()
			l.fail(first)
		}},
		{name: "an error after a limit is no failure", limit: rollout.StopMaxSteps, othersGoOn: true, events: func(l *lifecycle, _ func()) {
			l.stopAt(rollout.StopMaxSteps)
			l.fail(first)
		}},
		{name: "another model can fail after a limit", err: first, limit: rollout.StopMaxSteps, events: func(l *lifecycle, _ func()) {
			l.stopAt(rollout.StopMaxSteps)
			l.failOther("judge", first)
		}},
		{name: "a stopped job is a failure", err: context.Canceled, events: func(l *lifecycle, stopJob func()) {
			stopJob()
			l.close()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, stopJob := context.WithCancel(t.Context())
			defer stopJob()
			l := newLifecycle(ctx, newCounter())
			require.False(t, l.isOver())
			c.events(l, stopJob)
			require.True(t, l.isOver())
			require.ErrorIs(t, l.stopCauses().err, c.err)
			require.Equal(t, c.limit, l.stopCauses().limit)
			require.Equal(t, c.othersGoOn, l.otherCtx.Err() == nil)
		})
	}
}

func TestLifecycleForgetsOnlyARefusalThatTheModelHasCaused(t *testing.T) {
	counts := newCounter()
	l := newLifecycle(t.Context(), counts)
	tooLong := wire.TooLong(11, 10)
	require.Same(t, tooLong, l.refuse(tooLong))
	require.ErrorContains(t, l.refuse(errors.New("first")), "first")
	require.ErrorContains(t, l.refuse(errors.New("second")), "second")
	require.Equal(t, map[string]int{"refused.context_full": 1, "refused.bad_request": 2}, counts.snapshot())

	stop, _ := l.stopCauses().stopReason(rollout.StopProgramFailed, nil)
	require.Equal(t, rollout.StopContextFull, stop)
	l.forgetScoredRefusal()
	stop, _ = l.stopCauses().stopReason(rollout.StopProgramFailed, nil)
	require.Equal(t, rollout.StopProgramFailed, stop)
	require.Equal(t, "first", l.stopCauses().unscoredRefusal.Detail)
}

func TestLifecycleHidesAPanicFromTheProgram(t *testing.T) {
	l := newLifecycle(t.Context(), newCounter())
	func() {
		defer l.recoverPanic()
		panic("secret")
	}()
	require.ErrorContains(t, l.stopCauses().err, "secret")
	require.NotContains(t, l.refuse(l.stopCauses().err).Error(), "secret")
	require.NotContains(t, l.endError().Error(), "secret")
	require.Nil(t, l.stopCauses().unscoredRefusal)
}
