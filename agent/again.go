package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/internal/turn/branchdata"
	"focus/rollout"
)

// This file lets a context manager ask to be called again before the next reply; see [contexts.Result].Again.

// maxChainCalls is the maximum number of calls of one context manager before one reply. It stops a manager that always
// asks for another call. Those calls cost no step, so no other limit would stop it.
const maxChainCalls = 10_000

// callChain is a series of calls of one context manager between two replies, in which each call has asked for the next.
// It is a part of the branch's state, so a fork goes on with it. The zero value means that no call is pending.
type callChain struct {
	position, calls int
	// paid says that a call of the chain has already counted as a step against MaxSteps.
	paid bool
}

func chainOf(s *rollout.State) callChain { return branchdata.Get[callChain](s) }

func (c callChain) isOpen() bool { return c.calls > 0 }

// extendChain records that a context manager has asked for another call. stepsBefore is the number of steps that folds
// had used before the call that has just ended.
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
	// A call that asks for another counts as a success, although it rewrote nothing. A manager that reads a document in
	// chunks can keep its notes in its data, and rewrite only after the last chunk.
	st.setFoldFailures(m, 0)
	return nil
}

// endlessChainError is the error of a context manager that asks for more than maxChainCalls calls before one reply. It
// is permanent, because a retry would end in the same way.
type endlessChainError struct{}

func (endlessChainError) Error() string {
	return fmt.Sprintf("the context manager may be called at most %d times before one reply: give its use of c.again() or Result.Again an end, or read larger chunks", maxChainCalls)
}

func (endlessChainError) Cause() string { return "context_bad_result" }

func (endlessChainError) Temporary() bool { return false }

// foldSteps counts the steps that folds have used, less the free steps. Only its change matters: it grows by one with
// each fold that uses a step.
func foldSteps(s *rollout.State) int { return s.Compactions - s.FreeSteps }

// endChain records that no context manager waits for another call, so that the next reply can follow.
func (st *step) endChain() {
	st.again = false
	if chainOf(st.state).isOpen() {
		*st.state = branchdata.With(st.state, callChain{})
	}
}

// finishChain calls a context manager for as long as it asks to be called again.
func (a *Agent) finishChain(ctx context.Context, s *rollout.State, instructions string) error {
	for chainOf(s).isOpen() {
		isWaiting := func(m compactor) bool { return m.position == chainOf(s).position }
		at := slices.IndexFunc(a.manager.compactors, isWaiting)
		if at < 0 {
			// The manager that asked for the call is missing, because an agent with other managers has made this state.
			return nil
		}
		st := a.newStep(s, ordinaryReply)
		st.instructions = instructions
		// An error of the chat template is ignored, because the compaction may remove the message that it refuses.
		_ = st.prepare()
		err := st.fold(ctx, &a.manager.compactors[at], contexts.ReasonAgain)
		if err != nil && !errors.Is(err, contexts.ErrDeclined) && !errors.Is(err, errOnlyAsked) {
			return err
		}
	}
	return nil
}
