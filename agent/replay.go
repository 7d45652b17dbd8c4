package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/host/account"
	"focus/internal/resume/replay"
	"focus/internal/turn/branchdata"
	"focus/internal/turn/content"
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
func (e *ReplayError) Cause() string { return blame.CauseReplayDiffers }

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
		if a.reachedEnv(t) {
			n += t.Transition.ToolCalls
		}
	}
	return n
}

// reachedEnv reports whether the environment has got the action of a turn.
func (a *Agent) reachedEnv(t *rollout.Turn) bool {
	if t.Transition == nil || t.Transition.ByManager {
		return false
	}
	// A user's manager may answer its tools with a transition of its own, and not mark it.
	calls, _ := t.Transition.Action.(rollout.Calls)
	return len(calls.Calls) == 0 || slices.ContainsFunc(calls.Calls, func(c rollout.ToolCall) bool { return !a.isContextTool(c.Name) })
}

func (a *Agent) isContextTool(name string) bool {
	return slices.ContainsFunc(a.manager.tools, func(tool rollout.ToolSchema) bool { return tool.Name == name })
}

// changedByTool is set in a branch once a context tool has changed the environment's state. Such a
// tool need not rewrite anything, so there may be no [rollout.Rewrite] to say it.
type changedByTool bool

// markChangeByTool notes in s if the context manager has answered t, and has left another state than before.
func (a *Agent) markChangeByTool(s *rollout.State, t *rollout.Turn, before any) {
	if a.mayReplay(s) && !a.reachedEnv(t) && !sameState(before, s.Env) {
		*s = branchdata.With(s, changedByTool(true))
	}
}

// mayReplay reports whether the turns of s may be replayed. Given turns are, in any environment.
func (a *Agent) mayReplay(s *rollout.State) bool {
	return a.envCan.ObservationHash != nil || s.Task.Solved != nil
}

// sessionChanged reports whether a context manager has done something to the session that a replay would lack.
func sessionChanged(s *rollout.State) bool {
	for r := range s.Rewrites.Backward() {
		if r.ChangedSession {
			return true
		}
	}
	return bool(branchdata.Get[changedByTool](s))
}

// changedSessionError refuses such a replay.
type changedSessionError struct{}

func (changedSessionError) Error() string {
	return "the context manager has changed the environment's state or workspace, and a replay cannot repeat that. Keep its data with State.WithContextData, or use search: {kind: group} without tasks.start"
}

func (changedSessionError) Cause() string { return blame.CauseReplayDiffers }

func (changedSessionError) Temporary() bool { return false }

// replay resets the environment, applies the recorded actions again and compares
// the hashes of all observations.
func (a *Agent) replay(ctx context.Context, s rollout.State, branch string) (out rollout.State, err error) {
	defer account.Begin(ctx, account.Replay).End()
	if sessionChanged(&s) {
		return s, fmt.Errorf("replay task %s, branch %q: %w", s.Task.ID, s.Branch, changedSessionError{})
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
	// Only a start is replayed without a hash, and it can lie before the first given turn.
	if s.Given != nil || a.envCan.ObservationHash == nil {
		differs = a.differsFromGiven
	}
	recorded := &rollout.Transition{Observations: s.Seed, Tools: s.SeedTools}
	replayed := &rollout.Transition{Observations: start.Messages, Tools: a.seedTools(&s.Task, start.Tools)}
	if err := cmp.Or(differsInTools(recorded.Tools, replayed.Tools), differs(recorded, replayed)); err != nil {
		err.Task, err.Turn = s.Task.ID, -1
		return s, err
	}
	rewrites := s.Rewrites.AppendTo(nil)
	for i, t := range slices.AppendSeq(slices.Clip(s.Given), s.Turns()) {
		if i == len(s.Given) {
			differs = a.differs
		}
		if !a.reachedEnv(t) {
			continue
		}
		rewrites, err = a.relieveUpTo(i, &session, rewrites)
		if err == nil {
			session, err = a.replayStep(content.WithSampled(ctx, content.SampledOf(t, replyOf(&s, t))), session, t.Transition, differs)
		}
		if err != nil {
			if other, ok := errors.AsType[*ReplayError](err); ok {
				other.Task, other.Turn = s.Task.ID, i
			}
			return s, fmt.Errorf("replay turn %d of task %s: %w", i, s.Task.ID, err)
		}
	}
	if _, err := a.relieveUpTo(len(s.Given)+s.Len(), &session, rewrites); err != nil {
		return s, fmt.Errorf("replay task %s: %w", s.Task.ID, err)
	}
	complete = true
	s.Env, s.Workspace, s.Branch = session.State, session.Workspace, branch
	return s, nil
}

// replyOf returns the reply of a turn. A player with a loop of its own keeps it only in the conversation.
func replyOf(s *rollout.State, t *rollout.Turn) rollout.Message {
	if t.Reply != nil {
		return *t.Reply
	}
	if messages, _ := s.Conversation(t.ContextVersion); t.Covers > 0 && t.Covers <= messages.Len() {
		return messages.At(t.Covers - 1)
	}
	return rollout.Message{}
}

// relieveUpTo resets what the compactions before a turn have reset, such as the counter of tool calls. It returns
// the later rewrites.
func (a *Agent) relieveUpTo(turn int, session *env.Session, rewrites []rollout.Rewrite) ([]rollout.Rewrite, error) {
	for ; len(rewrites) > 0 && rewrites[0].At <= turn; rewrites = rewrites[1:] {
		for _, m := range a.manager.compactors {
			if m.can.Relieve == nil || m.position != rewrites[0].Manager {
				continue
			}
			state, err := m.can.Relieve(session.State)
			if err != nil {
				return nil, fmt.Errorf("reset the trigger: %w", err)
			}
			session.State = state
		}
	}
	return rewrites, nil
}

// replayStep applies a recorded action. When it returns an error, the caller
// closes the session that it returns.
func (a *Agent) replayStep(ctx context.Context, session env.Session, recorded *rollout.Transition, differs func(recorded, replayed *rollout.Transition) *ReplayError) (env.Session, error) {
	next, tr, err := a.cfg.Env.Step(ctx, session, recorded.Action)
	if err != nil {
		return session, err
	}
	a.handover.replayed(callsOf(recorded))
	if tr.Done {
		want, _ := replay.Excerpts(textOf(recorded), "")
		return next, &ReplayError{Want: want, Got: "the end of the episode"}
	}
	if err := cmp.Or(differsInTools(recorded.Tools, tr.Tools), differs(recorded, tr)); err != nil {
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
	for _, tool := range t.Tools {
		texts = append(texts, tool.Name+": "+tool.Description+" "+string(tool.Parameters))
	}
	return strings.Join(texts, "\n")
}
