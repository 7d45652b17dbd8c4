package agent

import (
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/rollout"
)

// This file gives a rollout what the questions of its manager have done. They leave turns, sub-agents call the tools of
// the task, and a tool of the manager asks while its own call is open.

// cannotBeGiven refuses a start that no replay could rebuild, because given turns keep no questions.
const cannotBeGiven = "the context manager asks from a tool or with the tools of the task, and such turns cannot be given"

// askedByTools returns the place for the questions that the calls of t cause, or nil if the manager has no tools.
func (st *step) askedByTools(t *rollout.Turn) *contexts.Asked {
	if len(st.agent.manager.tools) == 0 {
		return nil
	}
	sampled := t.Context.Len() - t.PrefixLen
	after := st.budget
	after.tokens.used += sampled
	asked := st.newAsked()
	asked.Spent = sampled + after.reserve()
	return asked
}

// newAsked returns an empty record for the questions of a manager.
func (st *step) newAsked() *contexts.Asked {
	return &contexts.Asked{EnvIsClosed: st.isEnvClosed() || ended(st.state), Legacy: st.agent.cfg.Legacy.UnrecordedQuestions}
}

// turnsOfFold returns the turns that the rollout gets: those that a manager has returned, and those that it has asked
// for, each once. Each sampled reply can have changed the reward, so none is left out.
func (st *step) turnsOfFold(asked *contexts.Asked, returned []*rollout.Turn) []*rollout.Turn {
	if asked.Legacy && !asked.HasActed || slices.Equal(asked.Turns, returned) {
		return returned
	}
	recorded := slices.Clone(asked.Turns)
	// own has the turns that Ask has not recorded, such as those of a built-in manager that this one has called.
	var all, own []*rollout.Turn
	for _, t := range returned {
		isSame := func(other *rollout.Turn) bool { return sameRequest(t, other) }
		at := slices.IndexFunc(recorded, isSame)
		switch {
		case slices.ContainsFunc(all, isSame):
		case at >= 0:
			recorded[at] = withMarksOf(recorded[at], t)
			all = append(all, recorded[at])
		case !inLog(st.state, isSame): // a question in the background can have ended in time for an earlier fold
			own = append(own, t)
			all = append(all, t)
		}
	}
	switch {
	case asked.HasActed:
		return slices.Concat(own, recorded) // a replay needs the actions in order, and the last one may end the rollout
	case len(all)-len(own) < len(recorded):
		return slices.Concat(recorded, own)
	}
	return all
}

// sameRequest reports whether two turns are copies of one.
func sameRequest(a, b *rollout.Turn) bool {
	if a.Fold != nil && a.Fold == b.Fold {
		return true
	}
	// A turn that a manager has built by hand has no seed.
	hasSameSeed := a.Sampling.Seed != 0 && a.Sampling.Seed == b.Sampling.Seed
	return hasSameSeed && a.Context.Len() == b.Context.Len() && a.Context.HasPrefix(b.Context)
}

func inLog(s *rollout.State, matches func(*rollout.Turn) bool) bool {
	for t := range s.Backward() {
		if matches(t) {
			return true
		}
	}
	return false
}

// withMarksOf returns the turn for the log if a manager has returned a copy of a recorded one.
func withMarksOf(recorded, returned *rollout.Turn) *rollout.Turn {
	if !recorded.Kind().Separate() {
		return returned
	}
	// Only the record has the conversation and the action of such a turn.
	t := new(*recorded)
	t.Issue = returned.Issue
	t.Penalty = returned.Penalty
	return t
}

// appendAsked appends the questions that tools have asked for the calls of t. They share the step of t.
func (st *step) appendAsked(asked *contexts.Asked, t *rollout.Turn) error {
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
func (st *step) takeSession(asked *contexts.Asked) error {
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
