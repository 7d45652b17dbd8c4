package engine

import (
	"cmp"
	"context"
	"fmt"

	"focus/cmd/internal/run/rewind"
	"focus/internal/blame"
	"focus/internal/secret"
	"focus/rollout"
	"focus/search"
)

// findMistakes asks where the failed rollouts went wrong, if the search waits for that. The question takes
// the slot of one rollout.
func (e *engine) findMistakes(ctx context.Context, a *active) {
	ends, most := a.search.Failed()
	if len(ends) == 0 || e.gaveUp != nil || cancelled(a.search.Tree()) {
		return
	}
	failed := make([]rollout.State, len(ends))
	for i, n := range ends {
		failed[i] = n.State
	}
	var judge func(context.Context, rollout.State) rewind.Finding
	if e.Judge != nil {
		judge = func(ctx context.Context, s rollout.State) rewind.Finding {
			e.gauges.scoring.Add(1)
			defer e.gauges.scoring.Add(-1)
			c := rewind.Case{State: s, Decode: a.scorer.text}
			if a.Solution != nil {
				c.Solution = a.Solution(s.Task)
			}
			return e.Judge.Find(ctx, c, e.Log.Answers(ctx, s.Task.Key(), s.Branch))
		}
	}
	e.inFlight++
	go func() { e.results <- played{group: a, findings: rewind.Find(ctx, failed, most, judge)} }()
}

// rewind gives the search its mistakes. After an outage of the judge the group is handed back, so that it
// gets its branches when it is played again.
func (e *engine) rewind(ctx context.Context, a *active, findings []rewind.Finding) {
	ends, _ := a.search.Failed()
	var mistakes []search.Mistake
	for _, f := range findings {
		a.count.Finding(a.search.Tree().Task, f)
		if f.Cause == "" {
			mistakes = append(mistakes, search.Mistake{End: ends[f.Of].ID, Turn: f.Turn, Note: f.Note})
		}
		if f.Err == nil {
			if f.Judged {
				a.breaker.Judge.add(nil)
			}
			continue
		}
		if ctx.Err() != nil {
			return // the group is dropped at the end of the run
		}
		failure := secret.Of(ctx).Failure(blame.Failure(blame.Of(f.Err), rewind.JudgeFailed, fmt.Errorf("search.judge: %w", f.Err)))
		if playedAgain(failure) {
			a.judgeOutage = cmp.Or(a.judgeOutage, failure)
			e.recordResult(a, &a.breaker.Rewards, &a.results.Rewards, failure)
			continue
		}
		// The judge answers a short request, and not this one. That costs one branch. But it can fail on every
		// rollout, as when max_tokens is more than its API allows, so the group is held back like any with a failure.
		a.judgeFailure = failure
		e.recordResult(a, &a.breaker.Judge, &Streak{}, failure)
	}
	// Without its branches, the group would have fewer rollouts only because the judge was down.
	if a.judgeOutage != nil && e.OutageWait.Limit >= 0 {
		e.complete(a)
		return
	}
	a.rewound = true
	a.search.Rewind(mistakes)
	e.advance(ctx, a)
}
