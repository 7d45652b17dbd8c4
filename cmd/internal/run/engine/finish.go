package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"focus/cmd/internal/run/rewind"
	"focus/dataset"
	"focus/internal/account"
	"focus/internal/notice"
	"focus/search"
	"focus/search/credit"
)

// finish takes a whole tree through its rewards, its judge, its credit and its teacher.
func (e *engine) finish(ctx context.Context, a *active) {
	tree := a.search.Tree()
	if cancelled(tree) {
		e.complete(a)
		return
	}
	e.beside(slotsOf(tree), func() func() {
		timed := account.With(ctx, &a.times.shared)
		if f := e.verify(timed, tree.Task); f != nil {
			return func() { e.refuse(ctx, a, f) }
		}
		if a.scorer.together() {
			a.scorer.tree(timed, tree)
		}
		if a.treeNeedsEnv() {
			return func() {
				a.tries.forEnv++
				e.restart(ctx, a)
			}
		}
		found := e.findForCredit(timed, a)
		if !e.willBeDropped(tree) {
			e.askCredit(timed, a)
			a.rows, a.teacherErr = e.teach(timed, a)
		}
		a.times.scored = time.Now()
		return func() { e.receiveScored(ctx, a, found) }
	})
}

// slotTokens is how many tokens that wait for a reward take the slot of one rollout.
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

// askCredit describes a scored tree.
func (e *engine) askCredit(ctx context.Context, a *active) {
	defer account.Begin(ctx, account.Methods).End()
	t := a.search.Tree()
	a.creditCall = CreditCall{Access: e.accessTo(a, e.Log.Answers(ctx, t.Task.Key(), "")), Tree: t, State: e.CreditStateOf(t.Task)}
	var broken error
	ask := func(agent string, numbers credit.Tree) (worth *credit.Credit, _ error) {
		r := retrier{limit: e.Retries, isFinal: isNoOutage}
		broken = r.run(ctx, func(ctx context.Context) (err error) {
			worth, err = e.Credit(ctx, &a.creditCall, agent, numbers)
			return err
		})
		if broken == nil && agent == "" {
			e.countCredit(a, numbers, worth)
		}
		return worth, broken
	}
	a.described, a.describeErr = e.describe(a.source, t, a.findings, ask)
	if _, isDefect := errors.AsType[defectError](broken); broken == nil || isDefect {
		return
	}
	// The group keeps its rewards and the values of its nodes, and no row of it is valid.
	a.creditFailure = failureOf(ctx, broken, "credit")
	a.creditCall = CreditCall{} // it may have worked for another agent
	plain := credit.Estimator{Method: credit.Chain{Base: credit.BaseDrGRPO}, Options: credit.DefaultOptions()}
	ask = func(_ string, numbers credit.Tree) (*credit.Credit, error) { return plain.Estimate(numbers) }
	a.described, a.describeErr = e.describe(a.source, t, a.findings, ask)
	a.described.ZeroSpread = false // or the task would rest
	for i := range a.described.Nodes {
		a.described.Nodes[i].LeftOut = dataset.InvalidCreditFailed
	}
}

// receiveScored takes a tree back from its rewards, its judge and its teacher. No group is written without them.
func (e *engine) receiveScored(ctx context.Context, a *active, found []rewind.Finding) {
	if a.scorer.together() {
		for n := range a.search.Tree().Nodes() {
			if n.State.Done() {
				e.countReward(a, n.State, originOf(a.search.Tree(), n.Expansion))
			}
		}
	}
	e.countMistakes(a)
	if e.recordJudge(ctx, a, found) && e.recordCredit(ctx, a) && a.teacherErr == nil {
		e.complete(a)
		return
	}
	// A teacher or judge that fails because the run is being cancelled is no reason to give up.
	if ctx.Err() == nil {
		e.gaveUp = cmp.Or(e.gaveUp, a.teacherErr)
		e.cancel() // the others would wait as long
	}
	delete(e.open, a)
	e.drop(a)
}

// recordCredit notes whether the credit has worked. It reports false if the run has ended before it could.
func (e *engine) recordCredit(ctx context.Context, a *active) bool {
	f := a.creditFailure
	if f != nil && ctx.Err() != nil {
		return false
	}
	// A group that is dropped or has no rewards has not called the credit, so it does not show that it works.
	scored := hasReward(a.search.Tree())
	if f == nil && (a.described.Nodes == nil || !scored && !a.distills()) {
		return true
	}
	if f != nil && !playedAgain(f) {
		e.Warnings.Warn(notice.CreditBroke,
			fmt.Sprintf("the advantage estimator broke, so a group is not trained. The first error: %v", f))
	}
	e.recordResult(a, &a.breaker.Credit, &a.results.Credit, f)
	return true
}
