package account

import (
	"context"
	"sync"
	"time"

	"focus/rollout"
)

// Activity is something that a rollout waits for.
type Activity int

// An activity comes after those within which it can happen.
const (
	// Waiting is the time before and between the tries of a rollout.
	Waiting Activity = iota
	// Player is the time of a player with a loop of its own, such as an agent program.
	Player
	// Loop is the time of the agent's loop.
	Loop
	Methods
	Environment
	Replay
	Reward
	// Request is a request to the policy, and Held the part of it in which focus does not send it.
	Request
	Held

	activities
)

// Clock measures activities. It is safe for concurrent use, and its zero value is ready.
type Clock struct {
	mu    sync.Mutex
	open  [activities]int32
	since time.Time
	spent Times
	// charged is what [Charge] has moved for the calls that overlap with the one at chargedAt.
	charged   Times
	chargedAt time.Time
}

type key struct{}

// With returns a context whose activities count for c.
func With(ctx context.Context, c *Clock) context.Context { return context.WithValue(ctx, key{}, c) }

// Span is an open activity. The zero value is none.
type Span struct {
	clock    *Clock
	activity Activity
}

// Begin opens an activity on the clock of ctx. The caller must end it once.
func Begin(ctx context.Context, a Activity) Span {
	c, _ := ctx.Value(key{}).(*Clock)
	if c != nil {
		c.change(a, 1)
	}
	return Span{c, a}
}

// End closes the activity.
func (s Span) End() {
	if s.clock != nil {
		s.clock.change(s.activity, -1)
	}
}

func (c *Clock) change(a Activity, by int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance()
	c.open[a] += by
}

// advance counts the time since the last change.
func (c *Clock) advance() {
	now := time.Now()
	if a, ok := c.current(); ok {
		c.spent[a] += now.Sub(c.since)
	}
	c.since = now
}

func (c *Clock) current() (Activity, bool) {
	// While one of several requests is on a server, the rollout is being served. A request of a teacher can be
	// held too, but it is no request to the policy.
	if c.open[Request] > 0 && c.open[Held] >= c.open[Request] {
		return Held, true
	}
	for a := Request; a >= Waiting; a-- {
		if c.open[a] > 0 {
			return a, true
		}
	}
	return 0, false
}

// Seconds returns the time so far.
func (c *Clock) Seconds() rollout.Seconds {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance()
	return rollout.Seconds{
		Server:      c.spent[Request].Seconds(),
		Queue:       (c.spent[Waiting] + c.spent[Held]).Seconds(),
		Environment: (c.spent[Player] + c.spent[Environment]).Seconds(),
		Replay:      c.spent[Replay].Seconds(),
		Methods:     c.spent[Methods].Seconds(),
		Reward:      c.spent[Reward].Seconds(),
		Focus:       c.spent[Loop].Seconds(),
	}
}
