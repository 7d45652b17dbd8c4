package gateway

import (
	"cmp"
	"slices"

	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// A branch does not ask the context manager about the turns that it replays. It inherits the views that its parent had
// at the branch point, so it sees the same context whatever the manager does. The branch point lies before the folds of
// its request, and the branch makes those anew.

// inherited is the time of a view that a branch has from its parent. It is before all times of the session's clock.
const inherited = -1

// Fork is a branch point of a finished rollout.
type Fork struct {
	// Shared counts the turns before the point.
	Shared int
	// Request and Record have the request at the point. With a context manager, Request is no turn of the rollout.
	Request *rollout.Turn
	Record  TurnRecord
	// Rewrites are those of the context manager before the point.
	Rewrites rollout.List[rollout.Rewrite]

	// before is the rollout up to the point.
	before rollout.State
}

// Forks returns the branch points of the rollout with these turns, in their order. r may be nil.
func (r *Record) Forks(turns []*rollout.Turn) (forks []Fork) {
	switch {
	case r == nil:
		return nil
	case r.viewTimes != nil:
		return r.forks
	}
	for i, record := range r.Turns {
		if record.Point {
			forks = append(forks, Fork{Shared: i, Request: turns[i], Record: record})
		}
	}
	return forks
}

// PastAt returns what a branch from a fork replays. turns has at least the turns before the fork.
func (r *Record) PastAt(turns []*rollout.Turn, f Fork) Past {
	own := *r
	own.Turns = append(slices.Clip(r.Turns[:f.Shared]), f.Record)
	own.beforeFork = f.before
	return Past{Turns: append(slices.Clip(turns[:f.Shared]), f.Request), Record: &own}
}

// inheritViews gives a branch the views that its parent has begun before the branch point. Their notes count against
// the tokens of the rollout.
func (s *scheduler) inheritViews(past Past) {
	if len(past.Turns) == 0 {
		return
	}
	point := past.Record.Turns[len(past.Turns)-1].Asked
	for v, madeAt := range past.viewTimes {
		if madeAt >= point || v.err != nil {
			continue
		}
		s.views[v.key] = v
		s.viewTimes[v] = inherited
		for _, t := range v.folds {
			s.budget.spend(len(t.Sampled()))
		}
	}
}

// replayViews gives a replayed turn the views that it had in the parent. The turn at the branch point gets its prompt
// before any fold. The caller holds s.mu.
func (s *scheduler) replayViews(t *turn) error {
	t.folding = folding{} // a further choice is a copy of the first
	t.beginView()
	if t.startsBranch {
		return s.model.renderUnfolded(t)
	}
	if t.continuesReply() {
		return nil
	}
	t.views = s.replayer.past.Record.Turns[t.parentIndex].views
	if t.isRewritten() {
		t.showView(t.view())
	}
	return nil
}

// ownViews returns the views of a request that did not exist when it came.
func (b *rolloutBuilder) ownViews(t *turn) []*view {
	return slices.DeleteFunc(slices.Clone(t.views), func(v *view) bool { return b.viewTimes[v] < t.requestedAt })
}

// sampledRequests returns the requests for which the policy has sampled, in their order. These are the turns with a
// reply, and those that got none after their notes. Otherwise only usable notes would be compared with a branch.
func (b *rolloutBuilder) sampledRequests(turns []*turn) []*turn {
	all := slices.Clone(turns)
	hasNotes := func(v *view) bool { return len(v.folds) > 0 }
	for _, t := range b.unanswered {
		if !t.isCount() && slices.ContainsFunc(b.ownViews(t), hasNotes) {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(x, y *turn) int { return x.requestedAt - y.requestedAt })
	return all
}

// pointsBefore counts the branch points whose branches do not inherit a view.
func (b *rolloutBuilder) pointsBefore(v *view) int {
	n, _ := slices.BinarySearchFunc(b.points, b.viewTimes[v]+1, func(t *turn, at int) int { return cmp.Compare(t.requestedAt, at) })
	return n
}

// addForks notes a rollout as the state at its next branch points, until it has so many.
func (b *rolloutBuilder) addForks(state rollout.State, count int) {
	for _, t := range b.points[len(b.forks):count] {
		f := Fork{Shared: state.Len(), Request: b.requestOf(t), Rewrites: state.Rewrites, Record: t.record(), before: state}
		b.forks = append(b.forks, f)
	}
}

// requestOf returns what a branch compares with its request at the branch point t. It has nothing of the folds of t.
func (b *rolloutBuilder) requestOf(t *turn) *rollout.Turn {
	if t.view() == nil {
		return t.Turn
	}
	version := t.contextVersion
	for _, v := range b.ownViews(t) {
		version -= len(v.rewrites)
	}
	messages := t.lastMessage.modelHistory.Append(rollout.Assistant(""))
	return &rollout.Turn{
		ContextVersion: max(0, version),
		Covers:         messages.Len(),
		Conversation:   &rollout.Conversation{Name: t.req.Name(), Messages: messages, Tools: t.req.Tools},
	}
}

// withShared gives a rollout without turns all that it shares with its parent.
func (p Past) withShared(state rollout.State) rollout.State {
	if len(p.Turns) == 0 {
		return state
	}
	state = state.WithTurn(p.Turns[:len(p.Turns)-1]...)
	state.Rewrites = p.beforeFork.Rewrites
	return foldnotes.WithDiscardedOf(&state, &p.beforeFork)
}
