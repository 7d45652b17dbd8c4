package training

import (
	"cmp"
	"math"
	"slices"

	"focus/cmd/internal/job/order"
	"focus/cmd/internal/job/starts"
	"focus/rollout"
)

// maxAhead is the most batches that are played ahead for each update. It bounds the memory if a trainer
// seldom updates its weights.
const maxAhead = 8

// group is a task from its admission to its delivery.
type group struct {
	pendingTask
	// admittedAt is the number of weight updates at its admission. Its staleness is the number of updates since.
	admittedAt int
	// result is nil while the group plays.
	result *result
	// call is set if the task is the trainer's own. Then the schedule does not have it.
	call *call
	task rollout.Task
	// version names the weights at the admission of such a task.
	version rollout.PolicyVersion
	// start is where the group begins. It refers to the starts of the schedule that has admitted the group,
	// so a group that ends after a rollback cannot move the restored starts.
	start starts.Visit
	// credit and shared refer to that schedule too.
	credit *creditVisit
	shared sharedVisit
	// rolledBack says that a state was loaded while the group played.
	rolledBack bool
}

// pendingTask is a task of the job that waits for its admission.
type pendingTask struct {
	order.Pick
	// tries counts how often an outage has cost its group.
	tries int
}

// schedule decides when a task begins and which groups are a batch. It does no I/O.
type schedule struct {
	// maxStaleness is the most weight updates between the admission of a group and its delivery.
	maxStaleness int
	// updates counts the weight updates of the training.
	updates int
	supply
	starts  starts.Known
	credits *creditStates
	shared  sharedValues
	// groups are admitted and not delivered, the oldest first.
	groups []*group
	// awaited is the number of groups that the trainer waits for, over all its ranks.
	awaited int
	// batchSize is the number of groups that it asked for in its last call.
	batchSize int
	// delivered counts the groups that were delivered since the last update.
	delivered int
	// deliveredBefore counts those between the last two updates that had a delivery between them.
	deliveredBefore int
}

// pace returns how many groups the trainer is expected to take between two updates.
func (s *schedule) pace() int {
	return min(max(s.deliveredBefore, s.delivered+s.awaited), maxAhead*s.batchSize)
}

// demand returns how many groups the trainer is expected to take with the present weights and with the weights of the
// next k updates. At a pace of 8 groups, of which 3 are delivered, it is 5 for k = 0 and 13 for k = 1.
func (s *schedule) demand(k int) int {
	if s.maxStaleness == 0 {
		// On-policy, no group plays before the trainer asks for it. So the servers are idle during a
		// training step, and the trainer may put them to sleep.
		return s.awaited
	}
	return max(s.awaited, s.pace()-s.delivered) + k*s.pace()
}

// undelivered returns the number of tasks that are not delivered.
func (s *schedule) undelivered() int { return len(s.groups) + len(s.requeued) + s.planned - s.position }

// admit returns the next group to play, or nil. first says that its task was not admitted before.
func (s *schedule) admit() (g *group, first bool) {
	for {
		source, lacks := s.lackingSource()
		if !lacks {
			return nil, false
		}
		// next finds nothing if all remaining tasks of the source rest. It has used them up then, so the
		// next round does not name this source again.
		if t, first, ok := s.next(source); ok {
			g = &group{pendingTask: t, admittedAt: s.updates, shared: s.shared.visit(s.shared.visible)}
			s.groups = append(s.groups, g)
			return g, first
		}
	}
}

// lackingSource returns the source of the first place that has no group, among those that the trainer will take in time.
func (s *schedule) lackingSource() (source int, ok bool) {
	if len(s.served) == 1 { // the common case needs no walk over all places
		return 0, len(s.groups) < min(s.demand(s.maxStaleness), s.undelivered())
	}
	places, _ := s.places(s.demand(s.maxStaleness), s.groups)
	have := s.count(s.groups)
	for _, i := range places {
		have[i]--
		if have[i] < 0 {
			return i, true
		}
	}
	return 0, false
}

// remove forgets a group, if the schedule still has it.
func (s *schedule) remove(g *group) {
	if i := slices.Index(s.groups, g); i >= 0 {
		s.groups = slices.Delete(s.groups, i, i+1)
	}
}

// take returns n groups: the oldest finished ones of each source, as many as it has places. It returns nil if
// there are fewer, or if the batch has to wait for an older group that still plays.
func (s *schedule) take(n int) []*group {
	places, served := s.places(n, s.groups)
	free := make([]int, len(served))
	for _, source := range places {
		free[source]++
	}
	var batch, rest []*group
	for _, g := range s.groups {
		// A finished group takes only a place of its own source. Otherwise a source with short rollouts would
		// get more than its weight.
		if g.result != nil && free[g.Source] > 0 {
			batch = append(batch, g)
			free[g.Source]--
		} else {
			rest = append(rest, g)
		}
	}
	if len(batch) < n || s.wouldStrand(batch, rest) {
		return nil
	}
	s.groups = rest
	s.served = served
	s.delivered += n
	return batch
}

// wouldStrand reports whether a batch takes the place of an older group among the rest, which would be
// stale before a later batch has a place for it.
//
// For example, the trainer takes one group for each update, and maxStaleness is 1. A long group began
// before the last update and still plays, and a short one began after it and has finished. If the short one
// is delivered now, the next update drops the long one, and the trainer would see too few long rollouts.
func (s *schedule) wouldStrand(batch, rest []*group) bool {
	newest := make([]int, len(s.served))
	for _, g := range batch {
		newest[g.Source] = g.admittedAt
	}
	// later has for each source the numbers of its places after this batch.
	places, _ := s.places(s.demand(s.maxStaleness), s.groups)
	later := make([][]int, len(s.served))
	for at := len(batch); at < len(places); at++ {
		later[places[at]] = append(later[places[at]], at)
	}
	for _, g := range rest {
		place := math.MaxInt
		if own := later[g.Source]; len(own) > 0 {
			place = own[0]
			later[g.Source] = own[1:]
		}
		// If the batch has no younger group, waiting saves nothing: the group that g would replace is as
		// close to being stale as g.
		overtaken := g.admittedAt < newest[g.Source]
		updatesLeft := g.admittedAt + s.maxStaleness - s.updates
		if overtaken && place >= s.demand(updatesLeft) {
			return true
		}
	}
	return false
}

// update counts new weights, and returns the groups that are too old now.
func (s *schedule) update() []*group {
	s.updates++
	s.shared.publish()
	// Two updates without a batch between them say nothing about the pace, so the last one stays.
	s.deliveredBefore = cmp.Or(s.delivered, s.deliveredBefore)
	s.delivered = 0
	// Staleness counts from the admission of a group, even if most of its tokens came from later weights.
	// With maxStaleness 1, a group that began after update 4 survives update 5 and is dropped by update 6.
	return s.expire(func(g *group) bool { return s.updates-g.admittedAt > s.maxStaleness })
}

// expire takes out the groups that cannot be delivered. Their tasks come again.
func (s *schedule) expire(mustGo func(*group) bool) (out []*group) {
	for _, g := range s.groups {
		// A group that has gone on from the credit's state of an expired one goes with it.
		if mustGo(g) || g.hasDiscardedState() {
			g.credit.discard()
			out = append(out, g)
			s.requeued = append(s.requeued, g.pendingTask)
		}
	}
	s.groups = slices.DeleteFunc(s.groups, func(g *group) bool { return mustGo(g) || g.hasDiscardedState() })
	return out
}
