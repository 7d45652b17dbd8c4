package engine

import (
	"context"
	"time"

	"focus/internal/account"
	"focus/rollout"
	"focus/search"
)

// times has the time of a group. The seconds of a rollout are those of each expansion on its way from the root, and
// those of the work for the whole group. The wait for its siblings is not among them.
type times struct {
	// shared measures the search, the rewards and the credit of the group.
	shared account.Clock
	// ways has the way to the end of each expansion, by its ticket.
	ways map[int]way
	// ready is when the search last got something to start. scored is when the group was complete, or zero.
	ready, scored time.Time
}

// way is the time from the root to some moment.
type way struct {
	seconds rollout.Seconds
	until   time.Time
}

// wayTo returns the time up to the start of an expansion. It has the whole expansion that has made its checkpoint,
// because a branch cannot start before that has ended.
func (t *times) wayTo(from *search.Node) way {
	var w way
	if from.ID != search.Root {
		w = t.ways[from.Expansion.Ticket]
	}
	if t.ready.After(w.until) {
		w.until = t.ready
	}
	return w
}

func (t *times) record(ticket int, w way) {
	if t.ways == nil {
		t.ways = map[int]way{}
	}
	t.ways[ticket] = w
}

// timedAttempts is [engine.attempts], and also returns the way to the end of the expansion.
func (e *engine) timedAttempts(ctx context.Context, at *start) (*search.Result, way) {
	w := at.way
	w.seconds.Queue += time.Since(w.until).Seconds()
	var clock account.Clock
	ctx = account.With(ctx, &clock)
	defer account.Begin(ctx, account.Waiting).End()
	result := e.attempts(ctx, at)
	return result, way{account.Add(w.seconds, 1, clock.Seconds()), time.Now()}
}

// countSeconds counts the rollouts of a group in which nothing plays, and returns their seconds by their last nodes.
func (e *engine) countSeconds(a *active) map[int32]rollout.Seconds {
	tree := a.search.Tree()
	shared := a.times.shared.Seconds()
	all := map[int32]rollout.Seconds{}
	for n := range tree.Nodes() {
		if !n.State.Done() {
			continue
		}
		s := account.Add(a.times.ways[n.Expansion.Ticket].seconds, 1, shared)
		a.count.Timed(e.Seed.Rollout(tree.Task, n.State.Branch), s)
		all[int32(n.ID)] = s
	}
	return all
}
