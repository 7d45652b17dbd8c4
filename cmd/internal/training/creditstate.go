package training

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"focus/cmd/internal/job/starts"
	"focus/internal/batch/engine"
	"focus/rollout"
)

// creditStates has what the search and the credit keep for each task, by [starts.NameOf].
type creditStates struct {
	// settled has the states after the groups that were delivered or taught nothing. A checkpoint gets these, because
	// the other groups are played again after it.
	settled map[string]string
	// settledCount counts the groups in those states.
	settledCount map[string]int
	// open has the groups after them. Each has begun with the state that the one before it has left.
	open map[string][]*creditVisit
}

// creditVisit is the part of a group in that. It is nil if the credit keeps no state.
type creditVisit struct {
	of   *creditStates
	name string
	// earlier counts the groups that have made the state before.
	earlier                     int
	before, after               string
	playing, settled, discarded bool
}

func newCreditStates() *creditStates {
	return &creditStates{settled: map[string]string{}, settledCount: map[string]int{}, open: map[string][]*creditVisit{}}
}

// load takes the states of a checkpoint.
func (c *creditStates) load(saved map[string]string) error {
	for name, text := range saved {
		var parts map[string]map[string]json.RawMessage
		if json.Unmarshal([]byte(text), &parts) != nil || parts == nil {
			return fmt.Errorf("the advantage estimator's state of %q is %.40q: pass what state_dict returned", name, text)
		}
	}
	maps.Copy(c.settled, saved)
	return nil
}

// begin returns nil while another group of the task plays.
func (c *creditStates) begin(name string) *creditVisit {
	open := c.open[name]
	state := c.settled[name]
	if len(open) > 0 {
		last := open[len(open)-1]
		if last.playing {
			return nil
		}
		state = last.after
	}
	v := &creditVisit{of: c, name: name, earlier: c.settledCount[name] + len(open), before: state, playing: true}
	c.open[name] = append(c.open[name], v)
	return v
}

func (c *creditStates) setSettled(name, state string, count int) {
	c.settledCount[name] = count
	c.settled[name] = state
	if state == "" {
		delete(c.settled, name)
	}
}

// end takes the state after the group. It is empty if the credit has not run.
func (v *creditVisit) end(state string) {
	if v != nil {
		v.after = cmp.Or(state, v.before)
		v.playing = false
	}
}

// settle says that the group will not be played again. Its state includes the changes of the groups before it, so it
// reaches a checkpoint only after them.
func (v *creditVisit) settle() {
	if v == nil {
		return
	}
	v.settled = true
	open := v.of.open[v.name]
	for len(open) > 0 && open[0].settled {
		v.of.setSettled(v.name, open[0].after, open[0].earlier+1)
		open = slices.Delete(open, 0, 1)
	}
	v.of.open[v.name] = open
}

// discard takes back the change of a group that is played again, and of all that have gone on from its state.
func (v *creditVisit) discard() {
	if v == nil || v.discarded {
		return
	}
	c := v.of
	open := c.open[v.name]
	from := slices.Index(open, v)
	if from < 0 {
		// Its batch was lost. If a later group is settled too, the two changes cannot be separated.
		if c.settledCount[v.name] != v.earlier+1 {
			return
		}
		c.setSettled(v.name, v.before, v.earlier)
		from = 0
	}
	v.discarded = true
	for _, later := range open[from:] {
		later.discarded = true
	}
	c.open[v.name] = slices.Delete(open, from, len(open))
}

func (g *group) hasDiscardedState() bool { return g.credit != nil && g.credit.discarded }

func creditVisitsOf(groups []*group) (visits []*creditVisit) {
	for _, g := range groups {
		if g.credit != nil {
			visits = append(visits, g.credit)
		}
	}
	return visits
}

// discardCreditVisits takes back groups that the trainer has not got. The caller holds the lock.
func (s *Session) discardCreditVisits(visits []*creditVisit) {
	slices.SortFunc(visits, func(a, b *creditVisit) int { return cmp.Compare(b.earlier, a.earlier) })
	for _, v := range visits {
		v.discard()
	}
	s.countStale(s.schedule.expire((*group).hasDiscardedState))
}

// isGivenUp reports whether a group was rolled back, cancelled or found stale.
func (s *Session) isGivenUp(g *group) bool {
	if g.call != nil {
		return g.rolledBack || g.call.ctx.Err() != nil
	}
	return !slices.Contains(s.schedule.groups, g)
}

// awaitCreditState waits for the earlier group of a task. If both began with one state, the change of one would be lost.
func (s *Session) awaitCreditState(ctx context.Context, g *group, task *rollout.Task) error {
	if !s.run.Algorithm.KeepsState() {
		return nil
	}
	return s.await(ctx, func() bool {
		if s.isGivenUp(g) {
			return true
		}
		g.credit = s.schedule.credits.begin(starts.NameOf(task))
		return g.credit != nil
	})
}

// memoryOf is [engine.Config.Memory].
func (s *Session) memoryOf(t rollout.Task) (m engine.Memory) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.playing[t.Key()]
	if g == nil {
		return m
	}
	m.Shared = g.shared.seen
	if g.credit != nil {
		m.State = g.credit.before
	}
	return m
}
