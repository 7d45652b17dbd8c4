package training

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"focus/internal/fault/blame"
	"focus/policy"
)

// strandedAfter is how long a trainer waits for rollouts without any server that has its weights, until the job ends.
const strandedAfter = 5 * time.Second

// impossibleReload says why no later try can load the weights again.
type impossibleReload struct{ error }

func (e impossibleReload) Unwrap() error { return e.error }

// updateHabits has what a session has seen of the times at which its trainer changes the weights.
type updateHabits struct {
	// last is the beginning of the last update or pause, and longestGap the longest time between two of them.
	last       time.Time
	longestGap time.Duration
	// whileWaiting says that one has begun while another call of the trainer waited for rollouts.
	whileWaiting bool
}

// noteMove records that an update or a pause begins. The caller holds the lock.
func (s *Session) noteMove() {
	h := &s.habits
	if !h.last.IsZero() {
		h.longestGap = max(h.longestGap, time.Since(h.last))
	}
	h.last = time.Now()
	h.whileWaiting = h.whileWaiting || s.trainerWaits()
}

func (s *Session) trainerWaits() bool { return s.unfilled > 0 || s.policyUsers > 0 || len(s.calls) > 0 }

// expectsUpdate reports whether the trainer may send new weights by itself soon. The caller holds the lock.
func (s *Session) expectsUpdate() bool {
	if s.weights.moving || !s.trainerWaits() {
		return true
	}
	concurrent := s.habits.whileWaiting
	for c := range s.calls {
		concurrent = concurrent || c.acrossUpdates
	}
	return concurrent && (s.habits.longestGap == 0 || time.Since(s.habits.last) < 2*s.habits.longestGap)
}

// endIfStranded ends the job if all servers answer without the weights, only the trainer has these, and the trainer
// waits for rollouts. No outage would end by itself then.
func (s *Session) endIfStranded() {
	mayHaveWeights := slices.ContainsFunc(s.run.Model.Can.Servers(), func(server policy.Server) bool {
		return server.State != policy.ServerStale && server.State != policy.ServerLeft
	})
	// A rollout that has its replies can end without a server, and the trainer then sends its next weights.
	mayFinish := mayHaveWeights || !s.run.IsBlocked()
	s.mu.Lock()
	// The job does not count the rollouts of an evaluation.
	if mayHaveWeights || mayFinish && s.policyUsers == 0 || !errors.As(s.lostWeightsErr, new(impossibleReload)) || s.expectsUpdate() || s.ended != nil {
		s.strandedSince = time.Time{}
	} else if s.strandedSince.IsZero() {
		s.strandedSince = time.Now()
	}
	stranded := !s.strandedSince.IsZero() && time.Since(s.strandedSince) >= strandedAfter
	s.mu.Unlock()
	if stranded {
		s.End(fmt.Errorf("%w with the trainer's weights", blame.ErrStillGone))
	}
}
