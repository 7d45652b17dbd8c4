package engine

import (
	"context"
	"fmt"
	"time"

	"focus/cmd/internal/run/rewind"
	"focus/internal/account"
	"focus/search"
)

// findMistakes asks where the failed rollouts went wrong. The question takes
// the slot of one rollout.
func (e *engine) findMistakes(ctx context.Context, a *active) {
	ends, most := a.search.Failed()
	if len(ends) == 0 {
		e.gaveUp = fmt.Errorf("search %s: a job cannot answer a search.Waiter of your own: choose in Next", e.Strategy.Name)
	}
	if e.gaveUp != nil || cancelled(a.search.Tree()) {
		return
	}
	find := e.finder(a, ends, most)
	spent := e.takeLeftBehind(ctx, a)
	e.beside(1, func() func() {
		discardAll(spent)
		found := find(account.With(ctx, &a.times.shared))
		return func() { e.rewind(ctx, a, found) }
	})
}

// rewind gives the search its mistakes. After an outage of the judge the group is handed back, so that it
// gets its branches when it is played again.
func (e *engine) rewind(ctx context.Context, a *active, found []rewind.Finding) {
	ends, _ := a.search.Failed()
	a.remember(ends, found)
	var mistakes []search.Mistake
	for _, f := range found {
		a.count.Finding(a.search.Tree().Task, f)
		if f.Cause == "" {
			mistakes = append(mistakes, search.Mistake{End: ends[f.Of].ID, Turn: f.Turn, Note: f.Note})
		}
	}
	if e.Strategy.RewindsUntilSolved() {
		a.count.Rewound(min(1, len(mistakes)))
	} else {
		a.count.Rewound(len(mistakes))
	}
	if !e.recordJudge(ctx, a, found) {
		return // the group is dropped at the end of the run
	}
	// Without its branches, the group would have fewer rollouts only because the judge was down.
	if a.judgeOutage != nil && e.OutageWait.Limit >= 0 {
		e.complete(a)
		return
	}
	a.search.Rewind(mistakes)
	a.times.ready = time.Now() // the search may still be in the list of ready ones
	e.advance(ctx, a)
}
