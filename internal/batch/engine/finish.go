package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"focus/dataset"
	"focus/internal/batch/events"
	"focus/internal/batch/rewind"
	"focus/internal/fault/notice"
	"focus/internal/host/account"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// finish scores a complete tree in the background: it runs the rewards, the judge of mistakes, the
// estimator and the teacher.
func (e *engine) finish(ctx context.Context, a *openGroup) {
	tree := a.search.Tree()
	if cancelled(tree) {
		e.complete(a)
		return
	}
	e.inBackground(slotsOf(tree), func() func() {
		timed := account.With(ctx, &a.times.shared)
		if f := e.verify(timed, tree.Task); f != nil {
			return func() { e.refuse(ctx, a, f) }
		}
		if a.scorer.together() {
			a.scorer.tree(timed, tree)
			e.zeroNonesInTree(a.source, tree)
		}
		if anyState(tree, a.needsEnv) {
			return func() {
				a.tries.forEnv++
				e.restart(ctx, a)
			}
		}
		if anyState(tree, a.lostToStandstill) {
			return func() {
				a.tries.forStandstill++
				e.restart(ctx, a)
			}
		}
		if broken := e.brokenInTree(a.source, tree); broken != nil {
			return func() { e.dropBroken(ctx, a, broken) }
		}
		found := e.findForCredit(timed, a)
		if e.Estimator.Credit != nil && !e.willBeDropped(tree) {
			e.askCredit(timed, a)
			a.rows, a.teacherErr = e.teach(timed, a)
		}
		a.times.scored = time.Now()
		return func() { e.receiveScored(ctx, a, found) }
	})
}

func anyState(t *search.Tree, holds func(*rollout.State) bool) bool {
	for n := range t.Nodes() {
		if holds(&n.State) {
			return true
		}
	}
	return false
}

// slotTokens is the number of tokens that count as one rollout of the concurrency while they wait for a reward.
const slotTokens = 4096

// slotsOf returns how much of the concurrency a tree takes while it waits for its rewards. So slow
// rewards slow the job down, and its trees do not fill the memory.
func slotsOf(t *search.Tree) int {
	tokens := 0
	for n := range t.Nodes() {
		if last := n.State.Last(); last != nil && n.State.Done() {
			tokens += min(last.Context.Len(), slotTokens)
		}
	}
	return max(1, tokens/slotTokens)
}

// askCredit runs the advantage estimator on a scored tree, and stores the converted tree. If the estimator fails, the
// group is kept, but not trained.
func (e *engine) askCredit(ctx context.Context, a *openGroup) {
	defer account.Begin(ctx, account.Methods).End()
	t := a.search.Tree()
	a.creditCall = CreditCall{Access: e.accessTo(a, e.Log.Answers(ctx, t.Task.Key(), "")), Tree: t}
	a.creditCall.State = cmp.Or(a.written.State, a.memory.State)
	a.creditCall.additions = a.written.Additions
	var broken error
	ask := func(agent string, numbers credit.Tree) (credits *credit.Credit, _ error) {
		r := retrier{limit: e.Retries, isFinal: isNoOutage}
		broken = r.run(ctx, func(ctx context.Context) (err error) {
			credits, err = e.Estimator.Credit(ctx, &a.creditCall, agent, numbers)
			return err
		})
		if broken == nil && agent == "" {
			hindsight := a.planner != nil && a.planner.Hindsight()
			a.observer.Observe(events.Credited{Numbers: numbers, Credits: credits, Cut: a.search.Cut(), Hindsight: hindsight})
		}
		return credits, broken
	}
	a.converted, a.convertErr = e.creditor.withAdvantages(a.source, t, a.findings, ask)
	if _, isDefect := errors.AsType[defectError](broken); broken == nil || isDefect {
		return
	}
	// The estimator has failed. The group keeps its rewards and the values of its nodes, but none of its training
	// sequences is valid.
	a.creditFailure = failureOf(ctx, broken, "credit")
	// The estimator's state is discarded, because it may have succeeded for one agent before it failed for another. What
	// the search has written goes with it, so that a group writes all or nothing.
	a.creditCall = CreditCall{}
	plain := credit.Estimator{Method: credit.Chain{Base: credit.BaseDrGRPO}, Options: credit.DefaultOptions()}
	ask = func(_ string, numbers credit.Tree) (*credit.Credit, error) { return plain.Estimate(numbers) }
	a.converted, a.convertErr = e.creditor.withAdvantages(a.source, t, a.findings, ask)
	// The group must not count as having zero variance, or its task would be skipped in later epochs.
	a.converted.ZeroSpread = false
	for i := range a.converted.Nodes {
		a.converted.Nodes[i].LeftOut = dataset.InvalidCreditFailed
	}
}

// receiveScored takes a tree back on the engine's goroutine, after its rewards, its judge and its teacher have run. It
// completes the group, or drops it if the judge or the teacher could not finish.
func (e *engine) receiveScored(ctx context.Context, a *openGroup, found []rewind.Finding) {
	if a.scorer.together() {
		for n := range a.search.Tree().Nodes() {
			if n.State.Done() {
				e.recordReward(a, &n.State, &n.Expansion)
			}
		}
	}
	if e.Estimator.ReadsMistakes {
		a.observer.Observe(events.MistakesCredited(a.findings))
	}
	if e.recordJudge(ctx, a, found) && e.recordCredit(ctx, a) && a.teacherErr == nil {
		e.complete(a)
		return
	}
	// A teacher or judge that fails because the run is being cancelled is no reason to give up.
	if ctx.Err() == nil {
		e.gaveUp = cmp.Or(e.gaveUp, a.teacherErr)
		// All rollouts are cancelled, because each other group would wait as long for the teacher.
		e.cancel()
	}
	delete(e.open, a)
	e.drop(a)
}

// recordCredit tells the breaker whether the estimator has worked for a group. It reports false if the run has ended
// before the estimator could finish.
func (e *engine) recordCredit(ctx context.Context, a *openGroup) bool {
	f := a.creditFailure
	if f != nil && ctx.Err() != nil {
		return false
	}
	// A group that is dropped or has no rewards has not called the estimator, so it does not count as a success.
	scored := hasReward(a.search.Tree())
	if f == nil && (a.converted.Nodes == nil || !scored && !a.distills()) {
		return true
	}
	if f != nil && !playedAgain(f) {
		e.warnings.Warn(notice.CreditBroke, fmt.Sprintf("the advantage estimator broke, so a group cannot be trained. "+
			"To leave such groups out, write `warnings: {credit-broke: show}`. The first error: %v", f))
	}
	e.recordResult(a, &a.breaker.Credit, &a.results.Credit, f)
	return true
}
