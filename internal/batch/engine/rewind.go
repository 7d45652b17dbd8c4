package engine

import (
	"context"
	"fmt"
	"time"

	"focus/internal/batch/events"
	"focus/internal/batch/rewind"
	"focus/internal/host/account"
	"focus/search"
)

// findMistakes finds, in the background, the turns at which the failed rollouts of a tree went wrong. This work takes
// the slot of one rollout.
func (e *engine) findMistakes(ctx context.Context, a *openGroup) {
	ends, most := a.search.Failed()
	if len(ends) == 0 {
		e.gaveUp = fmt.Errorf("search %s: a job cannot answer a search.Waiter of your own: choose in Next", e.Strategy.Name)
	}
	if e.gaveUp != nil || cancelled(a.search.Tree()) {
		return
	}
	find := e.finder(a, ends, most)
	spent := e.takeLeftBehind(ctx, a)
	e.inBackground(1, func() func() {
		discardAll(spent)
		found := find(account.With(ctx, &a.times.shared))
		return func() { e.rewind(ctx, a, found) }
	})
}

// rewind tells the search the turns of the mistakes, at which it branches. After an outage of the judge the group is
// handed back, so that it gets its branches when it is played again.
func (e *engine) rewind(ctx context.Context, a *openGroup, found []rewind.Finding) {
	ends, _ := a.search.Failed()
	a.remember(ends, found)
	a.observer.Observe(events.Rewound(found))
	var mistakes []search.Mistake
	for _, f := range found {
		if f.Cause == "" {
			mistakes = append(mistakes, search.Mistake{End: ends[f.Of].ID, Turn: f.Turn, Note: f.Note})
		}
	}
	if !e.recordJudge(ctx, a, found) {
		// The run is cancelled, and drops the group when it ends.
		return
	}
	// The task is handed back after an outage of the judge. Without its branches, the group would have fewer rollouts
	// only because the judge was down.
	if a.judgeOutage != nil && e.OutageWait.Limit >= 0 {
		e.complete(a)
		return
	}
	a.search.Rewind(mistakes)
	// The time is set here, because enqueue does not set it for a search that is still in the list of ready ones.
	a.times.ready = time.Now()
	e.advance(ctx, a)
}
