package engine

import (
	"errors"
	"fmt"
	"strings"

	"focus/policy"
	"focus/rollout"
)

// breaker decides when a job gives up, and holds back groups with a failure until it is clear that it
// does not. If it gives up they are dropped, so that a resumed run plays them again. It does no I/O.
type breaker[G any] struct {
	// limit is the number of failures in a row after which the job gives up; 0 or less is never.
	limit int
	// margin is the number of good results that a held group waits for. When a server goes down, the
	// rollouts that play at this moment can still end well.
	margin int
	// rewards counts only the rollouts that can have a reward.
	plays, rewards streak
	held           []held[G]
}

// held is a group, with the numbers of good results after which it is written.
type held[G any] struct {
	group          G
	plays, rewards int
}

// streak counts the good results, and the failures since the last one.
type streak struct {
	good, failed int
	last         *rollout.Failure
}

// add counts a result; f is nil for a good one.
func (s *streak) add(f *rollout.Failure) {
	if f == nil {
		s.good, s.failed = s.good+1, 0
		return
	}
	s.failed, s.last = s.failed+1, f
}

// hold holds back a group with a failure.
func (b *breaker[G]) hold(g G) {
	b.held = append(b.held, held[G]{g, b.plays.good + b.margin, b.rewards.good + b.margin})
}

// due takes out the groups that have waited long enough.
func (b *breaker[G]) due() (out []G) {
	for len(b.held) > 0 && (b.limit <= 0 || b.held[0].plays <= b.plays.good && b.held[0].rewards <= b.rewards.good) {
		out, b.held = append(out, b.held[0].group), b.held[1:]
	}
	return out
}

// all takes out all groups.
func (b *breaker[G]) all() (out []G) {
	for _, h := range b.held {
		out = append(out, h.group)
	}
	b.held = nil
	return out
}

// tripped returns an error after too many failures in a row.
func (b *breaker[G]) tripped() error {
	for _, s := range []streak{b.plays, b.rewards} {
		if b.limit > 0 && s.failed >= b.limit {
			return &GaveUpError{InARow: s.failed, Last: s.last}
		}
	}
	return nil
}

// atRest is tripped for a time at which nothing plays. It is an error if every rollout failed, even if
// there were too few to give up. So it is if the last rollouts all failed and are more than those of one
// task: a server is gone.
func (b *breaker[G]) atRest(rolloutsOfATask int) error {
	if s := b.plays; s.failed > 0 && s.good == 0 || s.failed > max(1, rolloutsOfATask) {
		return &GaveUpError{InARow: s.failed, Last: s.last}
	}
	if s := b.rewards; s.failed > 0 && s.good == 0 {
		return &GaveUpError{InARow: s.failed, Last: s.last}
	}
	return nil
}

// GaveUpError says that the job stopped because its infrastructure kept failing. Finished
// groups are written.
type GaveUpError struct {
	// InARow is the number of failed rollouts in a row. It is 0 if one failure was enough.
	InARow int
	// Lost is the number of groups that an outage has cost, if the job went on to its last task.
	Lost int
	Last *rollout.Failure
}

func (e *GaveUpError) Error() string {
	if errors.Is(e.Last, policy.ErrEcho) {
		return fmt.Sprintf("stopped, because the replies of the policy cannot be trusted: %v", e.Last)
	}
	last, _, _ := strings.Cut(e.Last.Error(), "\n") // a warning had the traceback of the first error
	if e.Lost > 0 {
		return fmt.Sprintf("%d of the groups lost a rollout to an outage and are not written; a resumed run plays them, and with run.outage_wait: -1s it keeps their failed rollouts. The last error: %s", e.Lost, last)
	}
	if e.InARow == 0 {
		return "stopped: " + last
	}
	return fmt.Sprintf("gave up after %d rollouts in a row that failed or got no reward; the last error: %s", e.InARow, last)
}

func (e *GaveUpError) Unwrap() error { return e.Last }
