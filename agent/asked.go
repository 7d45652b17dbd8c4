package agent

import (
	"fmt"
	"slices"

	"focus/internal/private"
	"focus/rollout"
)

// This file gives a rollout what the questions of its manager have done besides notes: sub-agents call the tools of
// the task, and a tool of the manager asks while its own call is open.

// cannotBeGiven refuses a start that no replay could rebuild, because given turns keep no questions.
const cannotBeGiven = "the context manager asks from a tool or with the tools of the task, and such turns cannot be given"

// askedByTools returns the place for the questions that the calls of t cause, or nil if the manager has no tools.
func (st *step) askedByTools(t *rollout.Turn) *private.Asked {
	if len(st.agent.manager.tools) == 0 {
		return nil
	}
	sampled := t.Context.Len() - t.PrefixLen
	after := st.budget
	after.tokens.used += sampled
	return &private.Asked{Spent: sampled + after.reserve(), EnvIsClosed: st.isEnvClosed()}
}

// appendAsked appends the questions that tools have asked for the calls of t. They share the step of t.
func (st *step) appendAsked(asked *private.Asked, t *rollout.Turn) error {
	if asked == nil || len(asked.Turns) == 0 {
		return nil
	}
	s := st.state
	turns := folds(s, asked.Turns, rollout.Span{}, false)
	for _, own := range turns {
		own.ContextVersion = t.ContextVersion // a rewrite by the tool comes after them
	}
	*s = s.WithTurn(turns...)
	if s.ContextVersion > t.ContextVersion {
		st.markNotes(turns, nil)
	}
	s.Compactions++
	s.FreeSteps++
	return st.takeSession(asked)
}

// takeSession moves the rollout to the session that the questions have left.
func (st *step) takeSession(asked *private.Asked) error {
	if !asked.HasActed {
		return nil
	}
	s := st.state
	s.Env = asked.Env
	s.Workspace = asked.Workspace
	for _, t := range asked.Turns {
		if t.Kind() != rollout.SubAgentAction {
			continue
		}
		if err := checkRewards(t.Transition); err != nil {
			return fmt.Errorf("a question after turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
		}
	}
	return nil
}

// actedSince reports whether a question has called a tool of the task after an earlier state.
func actedSince(s, earlier *rollout.State) bool {
	turns, _ := s.Edge(*earlier) // s descends from it
	return slices.ContainsFunc(turns, func(t *rollout.Turn) bool { return t.Kind() == rollout.SubAgentAction })
}
