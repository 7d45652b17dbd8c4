package gateway

import (
	"cmp"
	"slices"

	"focus/internal/batch/tally"
	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// This file puts the turns of the context manager into the finished rollout.

// firstFoldRow is added to the [rollout.Conversation].Number of folds, so that it is not that of a task's row.
const firstFoldRow = 1 << 20

// placedView is a view with the facts that are known only when the session has ended.
type placedView struct {
	*view
	// request is the one to which the view belongs. It has a reply if any request with the view has one.
	request *turn
	// version is the context version of the rollout before the view.
	version int
}

// isTrained reports whether the notes of the view had an effect: a trained reply has read them, or they have ended the
// rollout or its conversation. Otherwise a model could escape a bad reward with unusable notes.
func (v placedView) isTrained() bool {
	t := v.request
	if t.hasReply() {
		return t.isTrained()
	}
	return !t.isCount() && t.view().err == nil && t.view().state.Done()
}

// newRewrites counts the rewrites between the prompt of an earlier turn, which may be nil, and that of t.
func (t *turn) newRewrites(earlier *turn) (n int) {
	for _, v := range t.views {
		if earlier == nil || !slices.Contains(earlier.views, v) {
			n += len(v.rewrites)
		}
	}
	return n
}

// placeViews returns the views in which a manager has sampled or rewritten, by the turn of the log before which they
// stand. Those that stand last have the key nil.
func (b *rolloutBuilder) placeViews(log []*turn) map[*turn][]placedView {
	before := map[*turn][]placedView{}
	isPlaced := map[*view]bool{}
	place := func(request, next *turn, version int) {
		for _, v := range request.views {
			if !isPlaced[v] && b.viewTimes[v] != inherited && len(v.folds)+len(v.rewrites) > 0 {
				before[next] = append(before[next], placedView{v, request, version})
			}
			isPlaced[v] = true
			version += len(v.rewrites)
		}
	}
	// Notes that several replies have read stand before the first trained one.
	for _, wanted := range []bool{true, false} {
		for _, t := range log {
			if t.isTrained() == wanted {
				place(t, t, max(0, t.contextVersion-t.newRewrites(nil)))
			}
		}
	}
	for _, t := range b.unanswered {
		var next *turn
		if i := slices.IndexFunc(log, func(u *turn) bool { return u.requestedAt > t.requestedAt && u.isTrained() }); i >= 0 {
			next = log[i]
		}
		place(t, next, cmp.Or(t.base, t).contextVersion)
	}
	return before
}

// unansweredTurns returns the requests that have a view and no reply, in an order that does not depend on timing. Counts
// of tokens come last, because a request for a reply may have the same view. The scheduler is drained.
func (s *scheduler) unansweredTurns() []*turn {
	turns := slices.DeleteFunc(slices.Clone(s.folded), (*turn).hasReply)
	slices.SortFunc(turns, func(a, b *turn) int {
		return cmp.Or(boolToInt(a.isCount())-boolToInt(b.isCount()), cmp.Compare(a.view().key, b.view().key))
	})
	return turns
}

// logItem is a turn of the log, or a view that stands before that turn. The turn of a view is nil at the end of the log.
type logItem struct {
	turn *turn
	view *placedView
	// points counts the branch points that must stand before the item.
	points int
}

// logItems returns the turns and the views that the session has sampled, in the order in which the rollout stores them.
func (b *rolloutBuilder) logItems(log []*turn) (items []logItem) {
	before := b.placeViews(log)
	for _, t := range append(slices.Clip(log), nil) {
		for _, v := range before[t] {
			items = append(items, logItem{t, &v, b.pointsBefore(v.view)})
		}
		if t != nil && !t.isReplayed() {
			items = append(items, logItem{t, nil, t.pointsSoFar})
		}
	}
	// A branch shares exactly the notes of the views that it inherits, whichever reply has read them first.
	slices.SortStableFunc(items, func(x, y logItem) int { return x.points - y.points })
	return items
}

// withLog appends the turns of the log to a rollout, each behind the folds that it has waited for.
func (b *rolloutBuilder) withLog(state rollout.State, log []*turn) rollout.State {
	w := foldWriter{counts: b.counts, lastOfRow: map[int]*turn{}, bySeed: map[int64]*rollout.Turn{}}
	for _, t := range log {
		w.lastOfRow[t.row] = t
		w.lastRound = max(w.lastRound, t.Turn.Conversation.Round)
	}
	state = b.past.withShared(state)
	for t := range state.Turns() {
		w.bySeed[t.Sampling.Seed] = t
	}
	for _, item := range b.logItems(log) {
		b.addForks(state, item.points)
		if item.view != nil {
			state = w.withView(state, *item.view, item.turn)
			continue
		}
		state = state.WithTurn(item.turn.logEntry())
		w.bySeed[item.turn.Turn.Sampling.Seed] = item.turn.Turn
	}
	if state.Len() > len(log) || state.Rewrites.Len() > 0 {
		tally.CountRows.Set(b.counts, len(rollout.Regions(state.Turns())))
	}
	return state
}

// foldWriter appends the folds of views to a rollout.
type foldWriter struct {
	counts    map[string]int
	lastOfRow map[int]*turn
	lastRound int
	// bySeed has the turns that the rollout has so far. A view has only copies of them.
	bySeed map[int64]*rollout.Turn
}

// withView appends the turns and the rewrites of a view. next is the turn that follows them in the log, or nil.
func (w *foldWriter) withView(state rollout.State, v placedView, next *turn) rollout.State {
	rewrites, discarded := v.rewrites, foldnotes.Discarded(&v.state)
	// A view that only a count has asked for is in no conversation. Its notes are stored, as each sampled id is.
	if v.request.isCount() {
		rewrites = nil
		discarded = discarded.Truncate(0)
	}
	for _, r := range rewrites {
		r.At += state.Len()
		state.Rewrites = state.Rewrites.Append(r)
	}
	if v.request.hasLostFolds() {
		tally.CountRefolds.Add(w.counts, len(rewrites))
	}
	for _, t := range v.folds {
		entry := w.entryOf(t, v, next)
		w.bySeed[entry.Sampling.Seed] = entry
		state = state.WithTurn(entry)
		if slices.Contains(discarded.From(max(0, discarded.Len()-len(v.folds))), t) {
			state = foldnotes.WithDiscarded(&state)
		}
		tokens := tally.CountTrained
		if entry.Unused() != "" {
			tokens = tally.GroupTokens.Of(entry.Unused())
		}
		tokens.Add(w.counts, len(entry.Sampled()))
	}
	state.Truncated = state.Truncated || v.isTrained() && v.state.Truncated && v.state.Reason() == rollout.StopFoldFailed
	return state
}

// entryOf returns a turn of a fold as the rollout stores it: with the agent, the thread and the round of its request.
func (w *foldWriter) entryOf(t *rollout.Turn, v placedView, next *turn) *rollout.Turn {
	entry := *t
	if v.request.isCount() {
		entry.Accepted = false
		entry.Notes = rollout.NotesNotKept
		entry.Penalty = 0
		entry.Issue = cmp.Or(t.Issue, "only a count of tokens has asked for it")
	}
	entry.ContextVersion = max(0, v.version+t.ContextVersion-(v.state.ContextVersion-len(v.rewrites)))
	if t.Earlier != nil {
		entry.Earlier = cmp.Or(w.bySeed[t.Earlier.Sampling.Seed], t.Earlier)
	}
	place := *cmp.Or(t.Conversation, &rollout.Conversation{Tools: v.state.Tools})
	entry.Conversation = &place
	place.Name = v.request.req.Name()
	place.Round = w.lastRound + 1
	if next != nil {
		place.Round = next.Turn.Conversation.Round
	}
	own := v.request
	if !own.hasReply() {
		own = own.base
	}
	if own != nil {
		entry.Agent = own.agent
		place.Thread = own.Turn.Conversation.Thread
	}
	if place.Unused == "" && !v.isTrained() {
		place.Unused = string(rollout.UnusedUndelivered)
	}
	if place.Number >= 0 {
		place.Number = firstFoldRow + cmp.Or(next, v.request).row
	}
	// Notes in place go on in the training sequence of the reply before them, unless another reply does.
	base := v.request.base
	if t.InPlace && t.Conversation == nil && base != nil && w.lastOfRow[base.row] == base && w.bySeed[base.Turn.Sampling.Seed] != nil {
		place.Number = base.row
	}
	return &entry
}
