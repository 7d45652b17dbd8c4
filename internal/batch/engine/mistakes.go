package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"focus/internal/batch/convert"
	"focus/internal/batch/facts"
	"focus/internal/batch/rewind"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/host/account"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// findings say where failed rollouts went wrong, by the nodes at which they ended.
type findings map[search.NodeID]rewind.Finding

// finder returns a function that finds the turns of the mistakes in at most limit failed rollouts. That function does
// not read the tree, so it can run on another goroutine.
func (e *engine) finder(a *openGroup, ends []*search.Node, limit int) func(context.Context) []rewind.Finding {
	failed := make([]rollout.State, len(ends))
	for i, n := range ends {
		failed[i] = n.State
	}
	var judge func(context.Context, rollout.State) rewind.Finding
	if e.Judge != nil {
		judge = func(ctx context.Context, s rollout.State) rewind.Finding {
			defer account.Begin(ctx, account.Reward).End()
			c := rewind.Case{State: s}
			if a.Solution != nil {
				c.Solution = a.Solution(s.Task)
			}
			return e.Judge.Find(ctx, c, e.Log.Answers(ctx, s.Task.Key(), s.Branch))
		}
	}
	return func(ctx context.Context) []rewind.Finding { return rewind.Find(ctx, failed, limit, judge) }
}

// remember stores where failed rollouts went wrong, so that no judge reads a rollout twice.
func (a *openGroup) remember(ends []*search.Node, found []rewind.Finding) {
	if a.findings == nil {
		a.findings = findings{}
	}
	for _, f := range found {
		a.findings[ends[f.Of].ID] = f
	}
}

// recordJudge tells the breaker which requests to the judge of mistakes have worked or failed. It reports false if the
// run has ended before the judge could answer.
func (e *engine) recordJudge(ctx context.Context, a *openGroup, found []rewind.Finding) bool {
	for _, f := range found {
		if f.Err == nil {
			if f.Judged {
				a.breaker.Judge.succeed(1)
			}
			continue
		}
		if ctx.Err() != nil {
			return false
		}
		failure := secret.Of(ctx).Failure(blame.Failure(blame.Of(f.Err), rewind.JudgeFailed, fmt.Errorf("%s: %w", e.JudgeKey, f.Err)))
		if playedAgain(failure) {
			a.judgeOutage = cmp.Or(a.judgeOutage, failure)
			e.recordResult(a, &a.breaker.Rewards, &a.results.Rewards, failure)
			continue
		}
		// The judge is reachable, but has failed on this rollout, which only loses its mistake. But the
		// judge may fail on every rollout, as when max_tokens is more than its API allows. So the group
		// is held back like any with a failure.
		a.judgeFailure = failure
		e.recordResult(a, &a.breaker.Judge, &Streak{}, failure)
	}
	return true
}

// isUnsolved reports whether a rollout counts for the advantages, and has not solved its task. Only such a rollout is
// searched for a mistake, so one that has corrected its mistake is not punished.
func isUnsolved(n *search.Node, solvedAbove float64) bool {
	reward, scored := n.State.Reward()
	return convert.Compared(n) && scored && reward <= solvedAbove
}

// findForCredit finds the mistakes of all failed rollouts of a finished tree, if the estimator reads mistakes. It
// returns only the findings that the search did not have already.
func (e *engine) findForCredit(ctx context.Context, a *openGroup) []rewind.Finding {
	if !e.Estimator.ReadsMistakes {
		return nil
	}
	var ends []*search.Node
	for n := range a.search.Tree().Leaves() {
		if _, known := a.findings[n.ID]; !known && isUnsolved(n, e.Strategy.SolvedAbove()) {
			ends = append(ends, n)
		}
	}
	found := e.finder(a, ends, len(ends))(ctx)
	a.remember(ends, found)
	return found
}

// markMistakes tells the estimator in which turns each failed rollout has made its mistake.
func (c *creditor) markMistakes(t *search.Tree, found findings, numbers credit.Tree) {
	if !c.ReadsMistakes {
		return
	}
	for id, f := range found {
		n := t.Node(id)
		if f.Cause != "" || !isUnsolved(n, c.strategy.SolvedAbove()) || f.Turn < sharedReplies(t, n) {
			continue
		}
		// A given reply was not sampled, so it cannot be punished.
		if reply := n.State.Episode().Numbered()[f.Turn]; reply.At >= 0 {
			numbers.Nodes[id].Mistake = new(reply.At)
			// The mistake covers all turns of the reply, including notes between two of its segments.
			numbers.Nodes[id].MistakeTurns = lastTurnOf(reply, &n.State) - reply.At + 1
		}
	}
}

// sharedReplies returns how many whole replies a branch has inherited, if it is compared only with its siblings. A
// mistake in these replies is not the branch's own.
func sharedReplies(t *search.Tree, end *search.Node) int {
	from := facts.ApartStart(t, end.Expansion)
	if from == nil {
		return 0
	}
	shared := from.State.Replies()
	// A reply in which the search has branched between two segments does not count as inherited. The branch ends that
	// reply, so it can make the mistake itself.
	if replies := end.State.Episode().Numbered(); shared > 0 && shared <= len(replies) {
		if last := replies[shared-1]; len(last.Turns) > 1 && lastTurnOf(last, &end.State) >= from.State.Len() {
			return shared - 1
		}
	}
	return shared
}

// lastTurnOf returns the position of a reply's last segment in the rollout's log of turns.
func lastTurnOf(r rollout.Reply, s *rollout.State) int {
	return slices.Index(slices.Collect(s.Turns()), r.Turns[len(r.Turns)-1])
}
