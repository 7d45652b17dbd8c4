package python

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/internal/fault/blame"
	"focus/internal/host/account"
	"focus/internal/resume/replay"
	"focus/internal/turn/content"
	"focus/rollout"
)

// event is one entry in the history of a session: a frame that the session has answered. A copy of a session shares the
// earlier events with its original.
type event struct {
	before *event
	op     string
	text   *string
	call   *toolCall
	// answer is the session's answer to the frame. A replay of the frame must give the same one.
	answer string
}

// events returns the history that ends with e, oldest first.
func (e *event) events() (all []*event) {
	for ; e != nil; e = e.before {
		all = append(all, e)
	}
	slices.Reverse(all)
	return all
}

// openFrame returns the frame that opens a session.
func openFrame(w *World, task rollout.Task) frame {
	f := frame{
		Op: "open", Fn: w.fn, Origin: w.host.origin(task.Origin), Messages: whole(task.Messages), Seed: task.Seed,
		Row: columns(task), Absent: absentColumns(task), Empty: task.Original.Empty, Cells: task.Original.Cells,
	}
	if w.loaded.RowTools {
		f.Tools = task.Tools
	}
	return f
}

// frameOf returns the frame that repeats an event.
func (s *session) frameOf(e *event) frame {
	if e.op == "open" {
		f := openFrame(s.world, s.task)
		f.Keep = len(s.lateReaders) > 0
		return f
	}
	return frame{Op: e.op, Text: e.text, Call: e.call}
}

// play sends a frame that can change the session, and adds it to the history.
func (s *session) play(ctx context.Context, f frame) (a stepped, err error) {
	if err := s.ready(ctx); err != nil {
		return a, err
	}
	a, err = s.answer(ctx, f)
	if a.Replay != "" {
		// The worker has found state outside the object, so it does not trust this session, which is a copy or
		// has one. The frame is sent again to an object that is made from the history.
		s.world.noteRefusedCopy(a.Replay)
		if err := s.replay(ctx); err != nil {
			return a, err
		}
		a, err = s.answer(ctx, f)
	}
	if answer, ok := s.world.answerOf(a, err); ok {
		s.past = &event{before: s.past, op: f.Op, text: f.Text, call: f.Call, answer: answer}
	}
	if a.Tools != nil {
		s.tools = s.world.toolsOf(a)
	}
	return a, err
}

// answerOf returns the text of an environment's answer that must be equal when the step is replayed. It returns false
// after an error that the session does not survive.
func (w *World) answerOf(a stepped, err error) (string, bool) {
	// The session goes on after an exception or a time limit, so that is a part of its history too.
	// Only the kind must be the same in a replay, not the text.
	if e, ok := broken(err); ok && !e.killed {
		return "an error: " + e.kind, true
	}
	parts := make([]string, len(a.Messages))
	for i, m := range a.Messages {
		// Text that env.ignore matches may differ, and so may text beyond the limit, which the model never reads.
		parts[i] = content.Comparable(w.cfg.Limits.CutMessage(content.MapText(m, w.replayRule.Strip)))
	}
	if a.Tools != nil {
		named := &rollout.Transition{Tools: *a.Tools}
		parts = append(parts, fmt.Sprintf("the tools [%s] with the hash %s", content.ToolNames(named.Tools), w.hash(named)))
	}
	if a.Done {
		parts = append(parts, "the end of the episode")
	}
	return strings.Join(parts, "\n"), err == nil
}

// ready replays the history of a session that has no Python object yet, such as a new branch that was not copied.
func (s *session) ready(ctx context.Context) error {
	if s.life.Load() != 0 || s.past == nil {
		return nil
	}
	return s.replay(ctx)
}

// replay gives the session a new object, and plays its history in it.
func (s *session) replay(ctx context.Context) (err error) {
	defer account.Begin(ctx, account.Replay).End()
	history := s.past
	all := s.past.events()
	s.discard()
	defer func() {
		s.past = history
		if err != nil {
			s.discard()
		}
	}()
	for _, e := range all {
		s.past = e.before
		a, err := s.answer(ctx, s.frameOf(e))
		if e.op == "step" {
			s.replayed++
		}
		got, ok := s.world.answerOf(a, err)
		if _, scorable := broken(err); scorable && (!ok || got != e.answer) {
			// An earlier action has failed in the replay only. That is no answer to the present action, so it
			// must not be scored. The new error keeps only the text, and so counts as a failure of the infrastructure.
			return errors.New("replay: " + err.Error())
		}
		if !ok {
			return err
		}
		if got != e.answer {
			// The new object is in another state than the conversation says, so its rewards would be wrong.
			return &replayError{task: s.task.ID, want: e.answer, got: got}
		}
	}
	return nil
}

// discard closes the Python object of a session. The session keeps its history, so it can be replayed.
func (s *session) discard() {
	if s.life.Load() != 0 {
		s.send(frame{Op: "close"})
		s.life.Store(0)
	}
}

// replayError says that an environment answered differently when the same actions were replayed.
type replayError struct {
	task      rollout.TaskID
	want, got string
}

func (e *replayError) Error() string {
	want, got := replay.Excerpts(e.want, e.got)
	return fmt.Sprintf("replay task %s: the environment gave %q instead of %q: the same actions must give the same answers. Name what changes, such as times and paths, in env.ignore. %s",
		e.task, got, want, copyAdvice)
}

// Cause implements the cause of a [rollout.Failure].
func (*replayError) Cause() string { return blame.CauseReplayDiffers }

// Temporary returns false, because the same actions would differ again.
func (*replayError) Temporary() bool { return false }
