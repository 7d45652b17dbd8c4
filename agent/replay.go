package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/env"
	"focus/internal/content"
	"focus/internal/replay"
	"focus/rollout"
)

// ReplayError says that a replayed action gave another observation than the
// recorded one. It is an infrastructure failure, because the policy cannot be
// the reason.
type ReplayError struct {
	Task rollout.TaskID
	// Turn is the first turn that differs; -1 is the reset.
	Turn int
	// Want and Got are excerpts of the recorded and the new observation, from a little
	// before the first character that differs.
	Want, Got string
}

func (e *ReplayError) Error() string {
	at := fmt.Sprintf("turn %d", e.Turn)
	if e.Turn < 0 {
		at = "the reset"
	}
	return fmt.Sprintf("replay task %s: %s gave %q instead of %q: the same actions must give the same answers. Leave out what changes, such as times and ids, or name it in env.ignore, or use search: {kind: group} without tasks.start. If a Python object is safe to copy, set env.branching to copy", e.Task, at, e.Got, e.Want)
}

// Cause implements the cause of a [rollout.Failure].
func (e *ReplayError) Cause() string { return "replay_differs" }

// Temporary returns false, because the same actions would differ again.
func (e *ReplayError) Temporary() bool { return false }

// ReplayCalls returns how many tool calls a replay needs to rebuild the session
// of s; 0 when the environment does not use replay.
func (a *Agent) ReplayCalls(s rollout.State) int {
	if a.branching() != env.ByReplay {
		return 0
	}
	n := 0
	for t := range s.History() {
		if t.Transition != nil {
			n += t.Transition.ToolCalls
		}
	}
	return n
}

// replay resets the environment, applies the recorded actions again and compares
// the hashes of all observations. It refuses a rewritten conversation, because a
// compaction may have changed the session's state.
func (a *Agent) replay(ctx context.Context, s rollout.State, branch string) (out rollout.State, err error) {
	if s.ContextVersion > 0 {
		return s, fmt.Errorf("replay task %s, branch %q: the conversation was rewritten, and a rewrite cannot be replayed", s.Task.ID, s.Branch)
	}
	start, err := a.reset(ctx, s.Task)
	if err != nil {
		return s, fmt.Errorf("replay task %s: reset: %w", s.Task.ID, err)
	}
	session, complete := start.Session, false
	defer func() {
		if !complete {
			err = errors.Join(err, session.Close())
		}
	}()
	differs := a.differs
	if s.Given != nil {
		differs = a.differsFromGiven
	}
	if err := differs(&rollout.Transition{Observations: s.Seed}, &rollout.Transition{Observations: start.Messages}); err != nil {
		err.Task, err.Turn = s.Task.ID, -1
		return s, err
	}
	for i, t := range slices.AppendSeq(slices.Clip(s.Given), s.Turns()) {
		if i == len(s.Given) {
			differs = a.differs
		}
		if t.Transition == nil {
			continue
		}
		var reply rollout.Message
		if t.Covers > 0 && t.Covers <= s.Messages.Len() {
			reply = s.Messages.At(t.Covers - 1)
		}
		if session, err = a.replayStep(content.WithSampled(ctx, content.SampledOf(t, reply)), session, t.Transition, differs); err != nil {
			if other, ok := errors.AsType[*ReplayError](err); ok {
				other.Task, other.Turn = s.Task.ID, i
			}
			return s, fmt.Errorf("replay turn %d of task %s: %w", i, s.Task.ID, err)
		}
	}
	complete = true
	s.Env, s.Workspace, s.Branch = session.State, session.Workspace, branch
	return s, nil
}

// replayStep applies a recorded action. When it returns an error, the caller
// closes the session that it returns.
func (a *Agent) replayStep(ctx context.Context, session env.Session, recorded *rollout.Transition, differs func(recorded, replayed *rollout.Transition) *ReplayError) (env.Session, error) {
	next, tr, err := a.cfg.Env.Step(ctx, session, recorded.Action)
	if err != nil {
		return session, err
	}
	if tr.Done {
		want, _ := replay.Excerpts(textOf(recorded), "")
		return next, &ReplayError{Want: want, Got: "the end of the episode"}
	}
	if err := differs(recorded, tr); err != nil {
		return next, err
	}
	return next, nil
}

// differs returns an error if the observations of two transitions differ in what the environment
// does not ignore.
func (a *Agent) differs(recorded, replayed *rollout.Transition) *ReplayError {
	if a.envCan.ObservationHash(recorded) == a.envCan.ObservationHash(replayed) {
		return nil
	}
	return difference(textOf(recorded), textOf(replayed))
}

// difference shows where two texts begin to differ.
func difference(recorded, replayed string) *ReplayError {
	want, got := replay.Excerpts(recorded, replayed)
	return &ReplayError{Want: want, Got: got}
}

// textOf returns what the model reads of a transition.
func textOf(t *rollout.Transition) string {
	texts := make([]string, len(t.Observations))
	for i, m := range t.Observations {
		texts[i] = content.Comparable(m)
	}
	return strings.Join(texts, "\n")
}
