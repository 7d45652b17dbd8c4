package engine

import (
	"context"
	"fmt"
	"slices"

	"focus/dataset"
	"focus/internal/batch/convert"
	"focus/internal/batch/teacher"
	"focus/internal/host/account"
	"focus/search"
	"focus/search/credit"
)

// teach builds the training sequences of a finished tree, and lets the source's teacher score them. It returns nil if
// there is no teacher.
func (e *engine) teach(ctx context.Context, a *openGroup) (*dataset.Rows, error) {
	s := a.source
	t := a.search.Tree()
	if s.Teacher == nil || a.creditFailure != nil {
		return nil, nil
	}
	defer account.Begin(ctx, account.Reward).End()
	rows, err := a.buildRows()
	if err != nil {
		return nil, err
	}
	unfit, err := s.Teacher.Unfit(t.Task, rows.Samples)
	// A rollout that is longer than the teacher's context cannot be scored, so it is left out of training.
	if err == nil && len(unfit) > 0 {
		for i, n := range a.converted.Nodes {
			if unfit[n.Rollout] {
				a.converted.Nodes[i].LeftOut = teacher.TooLong
			}
		}
		// The sequences are built again, because other rollouts must take over the turns that they share with a rollout
		// that is left out.
		rows, err = a.buildRows()
	}
	if err == nil {
		err = s.Teacher.Teach(ctx, e.Log, t.Task, rows.Samples)
	}
	if err != nil {
		f := failureOf(ctx, fmt.Errorf("the teacher cannot score task %s: %w", t.Task.ID, err), "teacher")
		return nil, &GaveUpError{Last: f}
	}
	return &rows, nil
}

// willBeDropped reports whether a scored tree will not be written, because of a cancellation or an outage. It can run
// on any goroutine, because the answer does not depend on which rewards have worked so far.
func (e *engine) willBeDropped(t *search.Tree) bool {
	f := workingRewards(nil).failure(t)
	return cancelled(t) || f != nil && playedAgain(f) && e.OutageWait.Limit >= 0
}

// distills reports whether a source has a teacher whose logprobs change the advantages.
func (s *source) distills() bool { return s.Teacher != nil && s.Teacher.Weight != 0 }

// addStandInRewards gives a stand-in reward to the rollouts without one, so that they get weights and can
// learn from their teacher. If rewards count too, that is done only for a tree without any reward,
// because a stand-in must not move a baseline.
func (c *creditor) addStandInRewards(s *source, t *search.Tree, numbers credit.Tree) (changed bool) {
	if !s.distills() {
		return false
	}
	// With the rewards 1, 1 and none, an invented 0 would give the first two an advantage that they have not earned.
	hasReward := func(n credit.Node) bool { return n.Reward != nil }
	if !c.OnlyDistill && slices.ContainsFunc(numbers.Nodes, hasReward) {
		return false
	}
	for n := range t.Nodes() {
		leaf := &numbers.Nodes[n.ID]
		if !convert.Compared(n) || leaf.Reward != nil {
			continue
		}
		// The stand-in takes back the rewards of the steps. An episode that broke after a step reward of 4 has no reward
		// either, so it must not beat the others.
		leaf.Reward = new(s.Shares().End(n.State))
		changed = true
	}
	return changed
}
