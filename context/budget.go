package contexts

import (
	"context"
	"slices"

	"focus/rollout"
)

// This file lets all requests of one compaction share the budget of the rollout.

// reserve sets aside the most ids that a request can sample. If running requests may need those, it waits for them, so
// a reply is only cut by ids that were really sampled. earlier has the turns that the request itself counts.
//
// spent counts the ids that the request cannot use, besides those of the rollout and of earlier. Call release after
// the turns of the request are recorded. The receiver may be nil.
func (a *Asked) reserve(ctx context.Context, ids int, earlier []*rollout.Turn) (spent int, release func(), err error) {
	if a == nil {
		return 0, func() {}, nil
	}
	ids = min(ids, a.Tokens)
	for {
		spent, released := a.tryToReserve(ids, earlier)
		if released == nil {
			return spent, func() { a.release(ids) }, nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return 0, nil, ctx.Err()
		}
	}
}

// tryToReserve returns a channel if the request must wait until that is closed, and then try again.
func (a *Asked) tryToReserve(ids int, earlier []*rollout.Turn) (spent int, released <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.reserved == 0 || a.sampledBesides(nil)+a.reserved+ids <= a.Tokens {
		a.reserved += ids
		return a.Spent + a.sampledBesides(earlier), nil
	}
	if a.released == nil {
		a.released = make(chan struct{})
	}
	return 0, a.released
}

func (a *Asked) release(ids int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reserved -= ids
	if a.released != nil {
		close(a.released)
		a.released = nil
	}
}

// sampledBesides counts the ids that the requests of this step have sampled, except in the given turns.
func (a *Asked) sampledBesides(turns []*rollout.Turn) (total int) {
	for _, charged := range a.charged {
		isSame := func(t *rollout.Turn) bool { return t.Fold != nil && t.Fold == charged.Fold }
		if !slices.ContainsFunc(turns, isSame) {
			total += charged.Context.Len() - charged.PrefixLen
		}
	}
	return total
}
