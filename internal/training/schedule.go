package training

import (
	"cmp"
	"slices"

	"focus/internal/order"
	"focus/rollout"
)

// maxAhead is the most batches that are played ahead for each update. It bounds the memory if a trainer
// seldom updates its weights.
const maxAhead = 8

// group is a task from its admission to its delivery.
type group struct {
	turn
	// began is the number of updates at its admission.
	began int
	// result is nil while the group plays.
	result *result
	// call is set if the task is the trainer's own. Then the schedule does not have it.
	call *call
	task rollout.Task
}

// turn is a task of the job that waits for its admission.
type turn struct {
	order.Pick
	// tries counts how often an outage has cost its group.
	tries int
}

// schedule decides when a task begins and which groups are a batch. It does no I/O.
type schedule struct {
	limit, updates int
	// order gives the tasks up to planned, and has given position of them. again comes before it.
	order             *order.Order
	position, planned int
	again             []turn
	memory            *memory
	// groups are admitted and not delivered, the oldest first.
	groups []*group
	// need is the number of groups that the trainer waits for, and size that of its last batch. given
	// counts the groups delivered since the last update, and before those between the last two.
	need, size, given, before int
}

// pace returns how many groups the trainer is expected to take between two updates.
func (s *schedule) pace() int { return min(max(s.before, s.given+s.need), maxAhead*s.size) }

// room returns how many groups the trainer is expected to take until k more updates have passed.
func (s *schedule) room(k int) int {
	if s.limit == 0 {
		return s.need // nothing plays unasked, so the servers may sleep
	}
	return max(s.need, s.pace()-s.given) + k*s.pace()
}

// left returns the number of tasks that are not delivered.
func (s *schedule) left() int { return len(s.groups) + len(s.again) + s.planned - s.position }

// admit returns the next group to play, or nil. first says that its task was not admitted before.
func (s *schedule) admit() (g *group, first bool) {
	if len(s.groups) >= min(s.room(s.limit), s.left()) {
		return nil, false
	}
	g, first = &group{began: s.updates}, len(s.again) == 0
	if first {
		for rests := true; rests; rests = s.memory.leavesOut(g.Pick) {
			if s.position == s.planned {
				return nil, false
			}
			g.Pick = s.order.Next()
			s.position++
		}
	} else {
		g.turn, s.again = s.again[0], s.again[1:]
	}
	s.groups = append(s.groups, g)
	return g, first
}

// remove forgets a group. It returns false if the schedule no longer had it.
func (s *schedule) remove(g *group) bool {
	i := slices.Index(s.groups, g)
	if i >= 0 {
		s.groups = slices.Delete(s.groups, i, i+1)
	}
	return i >= 0
}

// take returns the n oldest finished groups. It returns nil if there are fewer, or if a group that still
// plays must be among them because later batches have no room for it in time.
func (s *schedule) take(n int) []*group {
	var batch, rest []*group
	for _, g := range s.groups {
		if g.result != nil && len(batch) < n {
			batch = append(batch, g)
		} else {
			rest = append(rest, g)
		}
	}
	if len(batch) < n {
		return nil
	}
	for i, g := range rest {
		if g.began < batch[n-1].began && n+i >= s.room(g.began+s.limit-s.updates) {
			return nil
		}
	}
	s.groups, s.given = rest, s.given+n
	return batch
}

// update counts new weights, and returns the groups that are too old now.
func (s *schedule) update() []*group {
	s.updates, s.before, s.given = s.updates+1, cmp.Or(s.given, s.before), 0
	return s.expire(func(g *group) bool { return s.updates-g.began > s.limit })
}

// expire takes out the groups that cannot be delivered. Their tasks come again.
func (s *schedule) expire(bad func(*group) bool) (out []*group) {
	for _, g := range s.groups {
		if bad(g) {
			out, s.again = append(out, g), append(s.again, g.turn)
		}
	}
	s.groups = slices.DeleteFunc(s.groups, bad)
	return out
}
