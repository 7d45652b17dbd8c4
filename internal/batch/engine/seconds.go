package engine

import (
	"context"
	"time"

	"focus/internal/batch/events"
	"focus/internal/host/account"
	"focus/rollout"
	"focus/search"
)

// times measures the wall time of a group's rollouts. A rollout's time is the sum of the expansions on its path from
// the root, and of the work for the whole group. The wait for its siblings does not count.
type times struct {
	// shared measures the search, the rewards and the credit of the group.
	shared account.Clock
	// elapsedByTicket has the time from the root to the end of each expansion, by the expansion's ticket.
	elapsedByTicket map[int]pathTime
	// ready is the time at which the search last had a new expansion to start. scored is the time at which the group
	// had its rewards and advantages, or zero.
	ready, scored time.Time
}

// pathTime is the wall time that a rollout has taken from the root of its tree up to some moment.
type pathTime struct {
	seconds rollout.Seconds
	until   time.Time
}

// elapsedUntil returns the time from the root to the start of an expansion. It includes the whole expansion that has made the
// starting checkpoint, because a branch cannot start before that expansion has ended.
func (t *times) elapsedUntil(from *search.Node) pathTime {
	var w pathTime
	if from.ID != search.Root {
		w = t.elapsedByTicket[from.Expansion.Ticket]
	}
	if t.ready.After(w.until) {
		w.until = t.ready
	}
	return w
}

func (t *times) record(ticket int, w pathTime) {
	if t.elapsedByTicket == nil {
		t.elapsedByTicket = map[int]pathTime{}
	}
	t.elapsedByTicket[ticket] = w
}

// timedAttempts plays an expansion with its retries. It also returns the time from the root to the end of
// the expansion.
func (e *expander) timedAttempts(ctx context.Context, at *expansionRun) (*search.Result, pathTime) {
	w := at.elapsed
	w.seconds.Queue += time.Since(w.until).Seconds()
	var clock account.Clock
	ctx = account.With(ctx, &clock)
	defer account.Begin(ctx, account.Waiting).End()
	result := e.attempts(ctx, at)
	return result, pathTime{account.Add(w.seconds, 1, clock.Seconds()), time.Now()}
}

// reportSeconds reports the times of a group's rollouts to the observer, and returns them by each rollout's last
// node. No expansion of the group may be playing.
func (a *openGroup) reportSeconds() map[int32]rollout.Seconds {
	tree := a.search.Tree()
	shared := a.times.shared.Seconds()
	all := map[int32]rollout.Seconds{}
	for n := range tree.Nodes() {
		if !n.State.Done() {
			continue
		}
		all[int32(n.ID)] = account.Add(a.times.elapsedByTicket[n.Expansion.Ticket].seconds, 1, shared)
	}
	a.observer.Observe(events.Timed(all))
	return all
}
