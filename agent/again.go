package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/internal/branchdata"
	"focus/rollout"
)

// This file keeps the wish of a manager to be called again before the next reply; see [contexts.Result].Again.

// maxChainCalls ends a manager that always wants another call. No other limit need do so, because those calls cost no step.
const maxChainCalls = 10_000

// chain is the calls of one manager between two replies, while it wants another one. It is a part of the branch's
// state, so a fork goes on with it. The zero value is no chain.
type chain struct {
	position, calls int
	// paid says that one of the calls has used a step.
	paid bool
}

func chainOf(s *rollout.State) chain { return branchdata.Get[chain](s) }

func (c chain) isOpen() bool { return c.calls > 0 }

// extendChain notes that m wants another call. stepsBefore were used before the call that has just ended.
func (st *step) extendChain(m *compactor, stepsBefore int) error {
	s := st.state
	c := chainOf(s)
	c.position = m.position
	c.calls++
	c.paid = c.paid || foldSteps(s) > stepsBefore
	if c.calls >= maxChainCalls {
		return fmt.Errorf("compact task %s, branch %q: %w", s.Task.ID, s.Branch, endlessChainError{})
	}
	*s = branchdata.With(s, c)
	st.setFoldFailures(m, 0) // a reader can keep its notes in its data, and rewrite only after the last chunk
	return nil
}

// endlessChainError refuses a call beyond maxChainCalls. Another try would get as far.
type endlessChainError struct{}

func (endlessChainError) Error() string {
	return fmt.Sprintf("the context manager may be called at most %d times before one reply: give its use of c.again() or Result.Again an end, or read larger chunks", maxChainCalls)
}

func (endlessChainError) Cause() string { return "context_bad_result" }

func (endlessChainError) Temporary() bool { return false }

// foldSteps grows by one with each fold that uses a step.
func foldSteps(s *rollout.State) int { return s.Compactions - s.FreeSteps }

// endChain lets the next reply follow.
func (st *step) endChain() {
	st.again = false
	if chainOf(st.state).isOpen() {
		*st.state = branchdata.With(st.state, chain{})
	}
}

// finishChain makes the calls that a manager still wants.
func (a *Agent) finishChain(ctx context.Context, s *rollout.State, instructions string) error {
	for chainOf(s).isOpen() {
		isWaiting := func(m compactor) bool { return m.position == chainOf(s).position }
		at := slices.IndexFunc(a.manager.compactors, isWaiting)
		if at < 0 {
			return nil // an agent with other managers has made this state
		}
		st := a.newStep(s, ordinaryReply)
		st.instructions = instructions
		_ = st.prepare() // a compaction may remove what the template refuses
		err := st.fold(ctx, &a.manager.compactors[at], contexts.ReasonAgain)
		if err != nil && !errors.Is(err, contexts.ErrDeclined) && !errors.Is(err, errOnlyAsked) {
			return err
		}
	}
	return nil
}
