package gateway

import (
	"errors"
	"maps"
	"slices"
	"time"

	"focus/internal/fault/blame"
	"focus/rollout"
)

// A client's timeout is beyond the reach of focus. What a program does after it has given up a request, such as taking
// a default, depends on the load of the server, and must not become a reward. Dropping the rollout would favour short
// replies. So the reply is sampled to its end, and the program plays again, with the log answering at once.

const (
	// retryGracePeriod is how long a program may go on after it has abandoned a request, because it may still retry it.
	// After that, its further turns would be sampled in vain.
	retryGracePeriod = 30 * time.Second
	// instantAnswer is the longest wait for a logged reply that does not count as a delay. A program that leaves sooner
	// does not want the reply.
	instantAnswer = 250 * time.Millisecond
	// shortestKnownTimeout is less than any known agent waits for a reply that it needs.
	shortestKnownTimeout = 30 * time.Second
	// maxPlaysInVain is how many plays in a row may abandon a request without getting any that an earlier play abandoned.
	maxPlaysInVain = 3
)

// abandonedError says that a play has no reward, because its program has gone without a reply that was delayed.
type abandonedError struct{ error }

func (abandonedError) Cause() string { return "missed_reply" }

var errAbandoned = abandonedError{errors.New("the program gave up a request that waited for the policy")}

// Plays links the plays of one rollout. The zero value stands before the first play.
type Plays struct {
	// owed has the ids of the replies that a play has abandoned, and that no later one has asked for.
	owed   map[string]bool
	inVain int
	// races says that the program has abandoned a request after it got the reply to a parallel one.
	races bool
}

// Prepare tells a session what the earlier plays have shown. It must be called before the first request.
func (p *Plays) Prepare(s *Session) { s.scheduler.holdsReplies = p.races }

// Again reports whether the rollout must be played again after a session that has finished. It returns an error if that
// does not help, because the program asks something else each time.
func (p *Plays) Again(s *Session) (bool, error) {
	if p.owed == nil {
		p.owed = map[string]bool{}
	}
	turns, _ := s.scheduler.results()
	missed := map[string]bool{}
	for _, t := range turns {
		missed[t.id] = s.scheduler.wasMissed(t)
		p.races = p.races || missed[t.id] && slices.ContainsFunc(turns, t.wasOvertakenBy)
	}
	for _, call := range s.others.calls {
		missed[call.id()] = !call.delivered
	}
	maps.Copy(missed, s.scheduler.missedCounts)
	isAbandoned := errors.As(s.err, new(abandonedError))
	p.inVain++
	for id, isMissed := range missed {
		switch {
		case isMissed && isAbandoned:
			p.owed[id] = true
		case p.owed[id]:
			delete(p.owed, id)
			p.inVain = 0
		}
	}
	if !isAbandoned {
		return false, nil
	}
	if p.inVain > maxPlaysInVain {
		return false, blame.Mark(blame.Job, abandonedError{errors.New(s.err.Error() + ". That happened in each play of the rollout, because its requests " +
			"differ each time, or it does not wait even for a logged reply. Let the program wait for each reply, as with timeout=None in its client")})
	}
	return true, nil
}

// Dropped reports whether a reply that the program abandoned at its deadline is in no later play.
func (p *Plays) Dropped() bool { return len(p.owed) > 0 && !p.races }

// wasOvertakenBy reports whether the program got the reply of another turn while it waited for that of t.
func (t *turn) wasOvertakenBy(other *turn) bool {
	return other.delivered && t.requestedAt < other.repliedAt && other.repliedAt <= t.leftAt
}

// stopWaiting records that a request has ended, with or without the replies of its turns.
func (s *scheduler) stopWaiting(choices []*turn, how delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range choices {
		t.delivered = t.delivered || how == sent
		t.waiters--
		// At a limit, focus ends the open requests, and the program has given up nothing.
		if how == clientLeft && !s.life.isOver() {
			s.abandon(t)
		}
	}
}

// delivery says how a request has ended.
type delivery int

const (
	// notSent is a refusal, or a write that has failed. A client that stops reading a stream has had its reply in time.
	notSent delivery = iota
	sent
	clientLeft
)

// abandon notes that the program has stopped waiting for a turn. The caller holds s.mu.
func (s *scheduler) abandon(t *turn) {
	t.leftAt = s.clock
	t.leftTime = time.Now()
}

// abandonRunning blames the running generations for a request that the program has given up while it waited for them.
func (s *scheduler) abandonRunning() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.forest.turns {
		t.delayedAnother = t.delayedAnother || t.repliedAt == 0 && !s.life.isOver()
	}
}

// wasMissed reports whether the program has gone without a reply because that took time. The caller holds s.mu, unless
// the scheduler is drained.
func (s *scheduler) wasMissed(t *turn) bool {
	waited := t.leftTime.Sub(t.requestTime)
	switch {
	case t.delayedAnother && !s.isLogged(t) && !s.model.KnownAgent:
		return true
	case t.leftAt == 0 || t.tied || t.delivered && !t.openAtEnd:
		return false
	case s.model.KnownAgent && (waited < shortestKnownTimeout || slices.ContainsFunc(s.forest.turns, t.wasOvertakenBy)):
		// Known agents ask for titles and suggestions in the background, and do not wait for them.
		return false
	}
	return !s.isLogged(t) || waited > instantAnswer
}

// isLogged reports whether a turn has a reply that was sampled before this play.
func (s *scheduler) isLogged(t *turn) bool {
	return t.isReplayed() || t.hasReply() && t.Turn.Timing.Started.Before(s.openedTime)
}

// isDoomed reports whether the play has missed a reply, and a retry is no longer expected. The caller holds s.mu.
func (s *scheduler) isDoomed() bool {
	return slices.ContainsFunc(s.forest.turns, func(t *turn) bool {
		return t.leftAt > 0 && t.waiters == 0 && time.Since(t.leftTime) > retryGracePeriod && s.wasMissed(t)
	})
}

// holdReply keeps a new reply from the program until all running generations have ended, if the program races its
// requests. Otherwise the shortest reply would win each race, and each race would need one more play. The caller holds
// s.mu, and has ended the generation.
func (s *scheduler) holdReply(t *turn) {
	if s.holdsReplies && t.hasReply() && !s.isLogged(t) {
		s.held = append(s.held, t)
	} else {
		close(t.released)
	}
	if s.budget.running > 0 {
		return
	}
	awaited := slices.DeleteFunc(slices.Clone(s.held), func(t *turn) bool { return t.waiters == 0 })
	for _, t := range awaited {
		t.tied = len(awaited) > len(t.choices)
	}
	for _, t := range s.held {
		close(t.released)
	}
	s.held = nil
}

// finishAbandoned waits for the replies that the program has gone without, so that the log has them, and then fails the
// session. stop says how the program has ended.
func (s *scheduler) finishAbandoned(stop rollout.StopReason) {
	s.mu.Lock()
	var running []*turn
	for _, t := range s.forest.turns {
		// A program that ends by itself has given up its open requests, although their connections are still there.
		if t.waiters > 0 && !t.delivered && !t.isReleased() && stop != rollout.StopTimeLimit && !s.life.isOver() {
			s.abandon(t)
			t.openAtEnd = true
		}
		if s.wasMissed(t) {
			running = append(running, t)
		}
	}
	s.mu.Unlock()
	for _, t := range running {
		<-t.done
	}
	// Only now is it known which replies have come from the log.
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.ContainsFunc(running, s.wasMissed) {
		s.life.abandon()
	}
}

// isReleased reports whether the requests that wait for the turn can have its reply.
func (t *turn) isReleased() bool {
	select {
	case <-t.released:
		return true
	default:
		return false
	}
}
