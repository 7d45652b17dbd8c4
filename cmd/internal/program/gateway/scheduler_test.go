package gateway

import (
	"context"
	"io"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/host/account"
	"focus/rollout"
)

func schedulerOf(t *testing.T, c agent.Config) *scheduler {
	counts := newCounter()
	s := newScheduler(modelSaying(t, "123", c, Rules{}), rootExpansion(), newLifecycle(t.Context(), counts), counts, new(waitTime), nil, Past{})
	t.Cleanup(s.drain)
	return s
}

// admitAtOnce sends so many equal requests at the same time, and returns the turns that they get, with their replies.
func admitAtOnce(t *testing.T, s *scheduler, requests int) []*turn {
	admitted := make([][]*turn, requests)
	var clients sync.WaitGroup
	for i := range requests {
		clients.Go(func() { admitted[i], _ = s.admit(t.Context(), chatRequest("go")) })
	}
	clients.Wait()
	s.drain()
	return slices.Concat(admitted...)
}

func TestSchedulerGivesParallelEqualRequestsTheSeedsOfSequentialOnes(t *testing.T) {
	const requests = 16
	seedsOf := func(turns []*turn) map[int64]bool {
		seeds := map[int64]bool{}
		for _, turn := range turns {
			seeds[turn.Turn.Sampling.Seed] = true
		}
		return seeds
	}
	sequential := schedulerOf(t, agent.Config{MaxSteps: requests})
	var turns []*turn
	for range requests {
		turns = append(turns, admitAtOnce(t, sequential, 1)...)
	}
	require.Len(t, seedsOf(turns), requests)
	require.Equal(t, seedsOf(turns), seedsOf(admitAtOnce(t, schedulerOf(t, agent.Config{MaxSteps: requests}), requests)))
}

func TestSchedulerHoldsParallelRequestsToTheLimits(t *testing.T) {
	for _, c := range []struct {
		config agent.Config
		limit  rollout.StopReason
	}{
		{agent.Config{MaxSteps: 3}, rollout.StopMaxSteps},
		{agent.Config{MaxSteps: 100, MaxTokens: 4, MaxRolloutTokens: 12}, rollout.StopMaxTokens},
	} {
		t.Run(string(c.limit), func(t *testing.T) {
			s := schedulerOf(t, c.config)
			turns := admitAtOnce(t, s, 16)
			require.Len(t, turns, 3)
			for _, turn := range turns {
				require.NoError(t, turn.err, "the limit must cancel no admitted turn")
				require.Equal(t, "123", turn.reply.Text)
			}
			require.Equal(t, c.limit, s.life.stopCauses().limit)
		})
	}
}

func TestSchedulerServesARetryUntilItIsClosed(t *testing.T) {
	s := schedulerOf(t, agent.Config{MaxSteps: 1})
	first := admitAtOnce(t, s, 1)
	s.stopWaiting(first, notSent)
	require.Same(t, first[0], admitAtOnce(t, s, 1)[0])
	require.Equal(t, map[string]int{"retries": 1}, s.counts.snapshot())

	s.close()
	_, err := s.admit(t.Context(), chatRequest("go"))
	require.ErrorIs(t, err, errSessionOver)
}

func TestSchedulerOrdersOtherModelsAmongItsTurns(t *testing.T) {
	s := schedulerOf(t, agent.Config{})
	draft := admitAtOnce(t, s, 1)[0]
	var request OtherRecord
	answeredAt, err := s.placeOtherRequest(&request, []byte(`{"input": "123"}`))
	require.NoError(t, err)
	require.Zero(t, answeredAt, "only a branch gets a recorded answer")
	require.Equal(t, []int{1, 2, 3, 4}, []int{draft.requestedAt, draft.repliedAt, request.Asked, s.placeOtherAnswer()})
	require.True(t, draft.shownToOther)
}

func TestSchedulerLetsNothingFallIntoAnAdmission(t *testing.T) {
	for name, event := range map[string]func(s *scheduler){
		"a refusal": func(s *scheduler) { _ = s.refuse(wire.TooLong(11, 10)) },
		"the end":   (*scheduler).close,
	} {
		t.Run(name, func(t *testing.T) {
			s := schedulerOf(t, agent.Config{})
			hasHappened := func() bool { return s.life.isOver() || s.life.stopCauses().scoredRefusal != nil }
			happenedInside := false
			var events sync.WaitGroup
			// The budget is asked in the middle of an admission. The event gets many chances to run there.
			interrupt := sync.OnceFunc(func() {
				events.Go(func() { event(s) })
				for range 1000 {
					runtime.Gosched()
				}
				happenedInside = hasHappened()
			})
			room := s.budget.room
			s.budget.room = func(spent int) int {
				interrupt()
				return room(spent)
			}
			_, err := s.admit(t.Context(), chatRequest("go"))
			require.NoError(t, err)
			events.Wait()
			require.False(t, happenedInside)
			require.True(t, hasHappened())
		})
	}
}

func TestSchedulerEndsTheReplayAtTheBranchPoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent := schedulerOf(t, agent.Config{})
		atPoint := admitAtOnce(t, parent, 1)[0]
		past := Past{Turns: []*rollout.Turn{atPoint.Turn}, Record: &Record{Turns: []TurnRecord{{ID: atPoint.id}}}}

		var clock account.Clock
		counts := newCounter()
		life := newLifecycle(account.With(t.Context(), &clock), counts)
		s := newScheduler(parent.model, rootExpansion(), life, counts, new(waitTime), steadyWorkspace{}, past)
		require.Error(t, s.refuse(wire.TooLong(11, 10)))
		require.ErrorAs(t, s.checkBranchPointReached(rollout.StopAnswered), new(*Mismatch))
		time.Sleep(time.Second)

		require.Len(t, admitAtOnce(t, s, 1), 1)
		time.Sleep(time.Minute)
		require.NoError(t, s.checkBranchPointReached(rollout.StopAnswered))
		require.Equal(t, rollout.Seconds{Replay: 1}, clock.Seconds(), "the time after the branch point is no replay")
		require.Empty(t, counts.snapshot(), "the parent has counted the refusal")
		require.Nil(t, life.stopCauses().scoredRefusal)
	})
}

// lateFailingWorkspace is a workspace whose Begin waits for an error, and returns it.
type lateFailingWorkspace struct {
	steadyWorkspace
	failure chan error
}

func (w lateFailingWorkspace) Begin(context.Context) error { return <-w.failure }

func TestSchedulerFailsWithItsWorkspaceAlsoAfterTheClientHasLeft(t *testing.T) {
	s := schedulerOf(t, agent.Config{})
	workspace := lateFailingWorkspace{failure: make(chan error)}
	s.workspace = newWorkspaceRecorder(t.Context(), workspace, true)
	turns, err := s.admit(t.Context(), chatRequest("go"))
	require.NoError(t, err)
	s.stopWaiting(turns, clientLeft)
	workspace.failure <- io.EOF
	s.drain()
	require.ErrorIs(t, s.life.stopCauses().err, io.EOF)
}
