package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/rollout"
)

// This file lets the context manager act between the given turns of a prefix, as it does between sampled turns. The
// policy writes new notes. Any notes of the solved rollout came from other triggers and another model.

// notesAttempts is how often the policy may try the notes of one fold among given turns.
const notesAttempts = 3

// foldError is a failure of the infrastructure in a fold between given turns. It says nothing about the
// solved conversation.
type foldError struct{ error }

func (e foldError) Unwrap() error { return e.error }

// InFold tells the engine that a fold has failed and not the solved conversation. The engine then tries again, and does
// not start the rollouts without their prefix.
func (foldError) InFold() bool { return true }

// forGivenFolds returns the agent that compacts between given turns.
func (a *Agent) forGivenFolds() *Agent {
	out := *a
	out.followsGiven = true
	// A failed fold ends its rollout, which would ask the environment for a score. The environment must not be asked,
	// because its session goes on with the solved conversation.
	out.envCan.Score = func(context.Context, env.Session) (*float64, error) { return new(0.0), nil }
	out.envCan.MistakeTurn = nil
	out.envCan.Metrics = nil
	out.envCan.ScoreFailure = nil
	return &out
}

// compactBefore makes the folds that are due before turn i of a solved conversation, and updates st, the step of that
// turn. deadEnd says that a fold has failed without a fault in its notes, so rollouts that start here would fail too.
func (f *prefixPlayer) compactBefore(ctx context.Context, turns []writtenTurn, i int, st *step) (deadEnd bool, err error) {
	for !f.foldsEnded {
		s, err := f.tryCompaction(ctx, st)
		switch {
		case errors.Is(err, contexts.ErrDeclined):
			// A manager that has changed no message can have changed its data.
			f.current = s
			return false, nil
		case err != nil:
			return false, foldError{err}
		case actedSince(&s, &f.current):
			return false, &UnreproducedError{i, cannotBeGiven}
		case s.Done():
			// The fold has failed, so the context of later turns is unknown. The prefix ends here, and the rollouts
			// fold for themselves.
			f.foldsEnded = true
			f.startFixed = true
			deadEnd = s.Len() == f.current.Len() || lacksRoomToAsk(&s)
		default:
			f.current = s
			again, err := f.stepAt(turns, i)
			if err != nil {
				return false, err
			}
			*st = *again
		}
	}
	return deadEnd, f.relieveDue(st)
}

// lacksRoomToAsk reports whether a limit has ended a fold although its last reply was complete. This happens when no
// room is left for a second question.
func lacksRoomToAsk(s *rollout.State) bool {
	return s.Truncated && s.Last().Finish != rollout.FinishLength
}

// tryCompaction makes the next fold that is due between given turns, and returns the state after it. If all attempts
// fail, that state has ended. The error is [contexts.ErrDeclined] if no fold is due.
func (f *prefixPlayer) tryCompaction(ctx context.Context, st *step) (s rollout.State, err error) {
	// The solved conversation has the next reply, so the policy is not asked for it. This stand-in only refuses a
	// prompt that fills the context length, as the policy would.
	reply := func(context.Context) error {
		if st.window.left() < 1 {
			return policy.ErrContextFull
		}
		return contexts.ErrDeclined
	}
	for attempt := range notesAttempts {
		s = f.current
		// Each attempt has another branch name, so that its requests get other seeds.
		s.Branch = fmt.Sprintf("%s-%d", s.Branch, attempt)
		try := *st
		try.agent = f.foldAgent
		try.state = &s
		err = try.run(ctx, reply)
		if s.Stop != rollout.StopFoldFailed && s.Stop != rollout.StopPictureToken || actedSince(&s, &f.current) {
			break
		}
	}
	s.Branch = f.current.Branch
	return s, err
}

// relieveDue resets each trigger that fires, without making its fold. Otherwise an environment whose counter of calls
// is used up would refuse the rest of the solved conversation.
func (f *prefixPlayer) relieveDue(st *step) error {
	for _, m := range f.manager.compactors {
		if m.can.Relieve == nil || !st.fires(&m) {
			continue
		}
		state, err := m.can.Relieve(f.current.Env)
		if err != nil {
			return fmt.Errorf("reset the trigger of task %s: %w", f.current.Task.ID, err)
		}
		f.current.Env = state
	}
	return nil
}

// asStart converts a replayed state into the start of rollouts: its replies become given turns. The turns of its folds
// are dropped, but their rewrites and the steps that they used stay.
func asStart(s rollout.State) rollout.State {
	s = s.AsGiven()
	var rewrites rollout.List[rollout.Rewrite]
	isFold := func(t *rollout.Turn) bool { return t.Tag == rollout.TagFold }
	for _, r := range s.Rewrites.All() {
		for _, t := range s.Given[:r.At] {
			if isFold(t) {
				r.At--
			}
		}
		rewrites = rewrites.Append(r)
	}
	s.Rewrites = rewrites
	s.Given = slices.DeleteFunc(s.Given, isFold)
	s.CompactedAt = 0
	return s
}
