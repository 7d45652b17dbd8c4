package account

import (
	"context"
	"time"
)

// Times has a duration for each activity.
type Times [activities]time.Duration

// Doing returns the innermost activity of ctx other than a request. It is Waiting if there is none.
func Doing(ctx context.Context) Activity {
	c, _ := ctx.Value(key{}).(*Clock)
	if c == nil {
		return Waiting
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	a := Request - 1
	for a > Waiting && c.open[a] == 0 {
		a--
	}
	return a
}

// Charge moves time from the present activity of ctx to others. It is for a call that began at some moment, and
// has waited while these others held what it needed, such as a worker.
func Charge(ctx context.Context, began time.Time, others Times) {
	c, _ := ctx.Value(key{}).(*Clock)
	if c == nil || others == (Times{}) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance()
	from, ok := c.current()
	if !ok || from >= Request {
		return // the wait has counted for the request beside it
	}
	// Calls at the same time, such as the rewards of a group, have waited for the same others.
	if !began.Before(c.chargedAt) {
		c.charged = Times{}
	}
	c.chargedAt = c.since
	for to, d := range others {
		more := min(max(0, d-c.charged[to]), c.spent[from])
		c.charged[to] += more
		c.spent[from] -= more
		c.spent[to] += more
	}
}
