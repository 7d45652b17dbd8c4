package server

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/policy"
)

func TestFleetKeepsThePoolInStepWithTheLedger(t *testing.T) {
	all := replicasAt(t, nil, "a b")
	f := fleetOf(all)
	f.eject(all[0], errors.New("is gone"))
	require.Equal(t, 2, f.pool.Len(), "before the first probe, nobody would take the replica back")

	f.served.probed.Store(true)
	f.eject(all[0], errors.New("is gone"))
	require.Equal(t, 1, f.pool.Len())
	require.Equal(t, all[1:], f.workingReplicas())
	_, _, err := f.weightsOf(all[0])
	require.ErrorIs(t, err, errReroute)

	f.change(func(l *ledger) { l.admit(all[0], observedState{}) })
	require.Equal(t, 2, f.pool.Len())
	require.EqualValues(t, 2, f.working.Load())
}

func TestFleetCountsAFailureByItsCause(t *testing.T) {
	for name, c := range map[string]struct {
		err    *policy.Error
		streak int64
		state  string
	}{
		"a refused request":    {&policy.Error{Kind: policy.KindRefused}, 0, "up"},
		"a bad reply":          {&policy.Error{Kind: policy.KindBadReply}, 1, "up"},
		"a refused connection": {&policy.Error{Kind: policy.KindUnreachable, Err: refusedDial()}, 1, "down"},
	} {
		all := replicasAt(t, nil, "a")
		f := fleetOf(all)
		f.served.probed.Store(true)
		f.countFailure(all[0], c.err)
		assert.EqualValues(t, 1, f.servers()[0].Failed, name)
		assert.Equal(t, c.streak, all[0].failureStreak.Load(), name)
		assert.Equal(t, c.state, statesOf(f), name)
	}
}
