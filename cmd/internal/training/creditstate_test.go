package training

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// playLetter admits and ends a group whose credit appends a letter to the state.
func playLetter(s *schedule, letter string) *group {
	g := &group{admittedAt: s.updates, credit: s.credits.begin("task")}
	g.credit.end(g.credit.before + letter)
	s.groups = append(s.groups, g)
	return g
}

func deliverLetter(s *schedule, letter string) *group {
	g := playLetter(s, letter)
	s.remove(g)
	g.credit.settle()
	return g
}

func TestAStaleGroupAndItsFollowerLeaveNoState(t *testing.T) {
	s := &schedule{maxStaleness: 1, credits: newCreditStates()}
	deliverLetter(s, "a")
	stale := playLetter(s, "b")
	require.Empty(t, s.update())
	follower := playLetter(s, "c")
	require.Equal(t, []*group{stale, follower}, s.update())
	require.Empty(t, s.groups)
	deliverLetter(s, "B")
	require.Equal(t, "aB", s.credits.settled["task"])
}

func TestACheckpointHasNoStateOfAPendingGroup(t *testing.T) {
	s := &schedule{credits: newCreditStates()}
	pending := playLetter(s, "a")
	deliverLetter(s, "b")
	require.Empty(t, s.credits.settled)
	pending.credit.settle()
	require.Equal(t, "ab", s.credits.settled["task"])
}

func TestALostBatchLeavesNoState(t *testing.T) {
	s := &schedule{credits: newCreditStates()}
	session := &Session{schedule: s}
	lost := creditVisitsOf([]*group{deliverLetter(s, "a"), deliverLetter(s, "b")})
	playLetter(s, "c")
	session.discardCreditVisits(lost)
	require.Empty(t, s.credits.settled)
	require.Len(t, s.requeued, 1)
	deliverLetter(s, "A")
	session.discardCreditVisits(lost)
	require.Equal(t, "A", s.credits.settled["task"])
}
