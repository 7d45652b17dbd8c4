package agent

import (
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/internal/turn/branchdata"
	"focus/rollout"
)

// This file adds to a rollout the effects of a context manager's questions to the policy. A question leaves turns, and
// a sub-agent can call the tools of the task. A tool of the manager can also ask questions while its own call runs.

// cannotBeGiven is the reason to refuse a prefix in which a context manager asks from a tool or uses the tools of the
// task. Given turns keep no questions, so no replay could rebuild such a prefix.
const cannotBeGiven = "the context manager asks from a tool or with the tools of the task, and such turns cannot be given"

// askedByTools returns the record for the questions that the context manager's tools ask while they answer the calls of
// a turn. It returns nil if the manager has no tools.
func (st *step) askedByTools(t *rollout.Turn) *contexts.Asked {
	if len(st.agent.manager.tools) == 0 {
		return nil
	}
	sampled := t.Context.Len() - t.PrefixLen
	after := st.budget
	after.tokens.used += sampled
	asked := st.newAsked(&after)
	asked.Spent = sampled + after.reserve()
	return asked
}

// openQuestions lets the manager's tools find the record of their questions in s, and returns the agent that they must
// ask. The record may be nil.
func (a *Agent) openQuestions(s *rollout.State, asked *contexts.Asked) *Agent {
	if asked == nil {
		return a
	}
	*s = branchdata.With(s, asked)
	return a.recordingIn(asked)
}

// closeQuestions ends the questions that the tools of a turn have asked. It takes their record out of s, because
// branches will share that state.
func closeQuestions(s *rollout.State, asked *contexts.Asked, t *rollout.Turn) {
	if asked == nil {
		return
	}
	*s = branchdata.With[*contexts.Asked](s, nil)
	asked.Close()
	t.SubAgents = asked.SubAgents
}

// newAsked returns an empty record for the questions of a manager, which share what a budget has left.
func (st *step) newAsked(b *budget) *contexts.Asked {
	asked := &contexts.Asked{EnvIsClosed: st.isEnvClosed() || ended(st.state)}
	if b.tokens.limit > 0 {
		asked.Tokens = max(0, b.tokens.left()-b.reserve())
	}
	return asked
}

// recordingIn returns a copy of the agent for a context manager. The turns of the agents that the manager derives from it
// go to a record.
func (a *Agent) recordingIn(asked *contexts.Asked) *Agent {
	own := new(*a)
	own.cfg.asked = asked
	return own
}

// withOthers returns the turns that a context manager has returned, after those of [contexts.Asked].Others that it has
// left out.
func withOthers(asked *contexts.Asked, returned []*rollout.Turn) []*rollout.Turn {
	var missing []*rollout.Turn
	for _, t := range asked.Others {
		isSame := func(other *rollout.Turn) bool { return sameRequest(t, other) }
		if !slices.ContainsFunc(returned, isSame) && !slices.ContainsFunc(missing, isSame) {
			missing = append(missing, t)
		}
	}
	return append(missing, returned...)
}

// turnsOfFold returns the turns of a fold that join the rollout: the turns that the context manager has returned, and
// the turns of its other questions, each once. Each sampled reply can have changed the reward, so none is left out.
// m is nil if a tool has asked.
func (st *step) turnsOfFold(m *compactor, asked *contexts.Asked, returned []*rollout.Turn) []*rollout.Turn {
	returned = withOthers(asked, returned)
	if slices.Equal(asked.Turns, returned) {
		return returned
	}
	recorded := slices.Clone(asked.Turns)
	// own collects the returned turns that [contexts.Compaction.Ask] has not recorded, such as the notes of a built-in manager.
	var all, own []*rollout.Turn
	for _, t := range returned {
		isSame := func(other *rollout.Turn) bool { return sameRequest(t, other) }
		at := slices.IndexFunc(recorded, isSame)
		switch {
		case slices.ContainsFunc(all, isSame):
		case at >= 0:
			recorded[at] = withMarksOf(recorded[at], t)
			all = append(all, recorded[at])
		case m.recordsNewTurns() && slices.ContainsFunc(asked.Others, isSame) || !inLog(st.state, isSame):
			// A turn that is in the log already is skipped. A question in the background can have ended
			// in time for an earlier fold.
			own = append(own, t)
			all = append(all, t)
		}
	}
	switch {
	case asked.HasActed:
		// The recorded turns stand last and in order: a replay repeats their actions, and the last action
		// may end the rollout.
		return slices.Concat(own, recorded)
	case len(all)-len(own) < len(recorded):
		return slices.Concat(recorded, own)
	}
	return all
}

// sameRequest reports whether two turns are copies of the same request to the policy and its reply.
func sameRequest(a, b *rollout.Turn) bool {
	if a.Fold != nil && a.Fold == b.Fold {
		return true
	}
	// A turn that a manager has built by hand has no seed.
	hasSameSeed := a.Sampling.Seed != 0 && a.Sampling.Seed == b.Sampling.Seed
	return hasSameSeed && a.Context.Len() == b.Context.Len() && a.Context.HasPrefix(b.Context)
}

// recordsNewTurns reports whether no turn in the manager's record can be in the log already, so that a long log need
// not be searched. A hook or a plan can give older turns. The receiver may be nil.
func (m *compactor) recordsNewTurns() bool { return m != nil && m.can.RecordsNewTurns }

func inLog(s *rollout.State, matches func(*rollout.Turn) bool) bool {
	for t := range s.Backward() {
		if matches(t) {
			return true
		}
	}
	return false
}

// withMarksOf chooses the turn for the log when a context manager has returned a copy of a recorded turn. The result
// has the issue and the penalty that the manager has set.
func withMarksOf(recorded, returned *rollout.Turn) *rollout.Turn {
	if !recorded.Kind().Separate() {
		return returned
	}
	// Only the recorded turn has the conversation and the action of a separate question, so the copy cannot replace it.
	t := new(*recorded)
	t.Issue = returned.Issue
	t.Penalty = returned.Penalty
	return t
}

// appendAsked appends to the rollout the questions that a context manager's tools have asked while they answered the
// calls of a turn. These questions cost no step of their own.
func (st *step) appendAsked(asked *contexts.Asked, t *rollout.Turn) error {
	if asked == nil {
		return nil
	}
	s := st.state
	turns := folds(s, st.turnsOfFold(nil, asked, asked.Turns), rollout.Span{}, false)
	if len(turns) == 0 {
		return nil
	}
	for _, own := range turns {
		// The questions belong to the context of the calling turn, because a tool rewrites the context
		// only after it has asked.
		own.ContextVersion = t.ContextVersion
	}
	*s = s.WithTurn(turns...)
	if s.ContextVersion > t.ContextVersion {
		st.markNotes(turns, nil)
	}
	s.Compactions++
	s.FreeSteps++
	return st.takeSession(asked)
}

// takeSession gives the rollout the environment's state and workspace as a context manager's sub-agents have left them.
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

// actedSince reports whether a context manager's sub-agent has called a tool of the task since an earlier
// state of the rollout.
func actedSince(s, earlier *rollout.State) bool {
	// Edge cannot fail, because the state descends from the earlier one.
	turns, _ := s.Edge(*earlier)
	return slices.ContainsFunc(turns, func(t *rollout.Turn) bool { return t.Kind() == rollout.SubAgentAction })
}
