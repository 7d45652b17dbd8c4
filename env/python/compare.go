package python

import (
	"context"
	"errors"
	"fmt"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// judged sends a frame that can change the session. The model reads the error of a tool only if the model can have
// caused it, so any other error of a tool is returned.
func (s *session) judged(ctx context.Context, f frame, a *stepped) error {
	err := s.ask(ctx, f, a)
	ofTool := err == nil && a.Broke != nil
	if ofTool {
		err = s.world.marked(located(s.world.path, a.Broke.read()), func() blame.Model { return s.model(f) })
	}
	if f.Op == "step" && !a.Refused && a.Replay == "" {
		err = s.compare(ctx, f, err)
	}
	if _, ofModel := broken(err); ofModel && ofTool {
		return nil
	}
	return err
}

// compare enters a step into the ledger, and returns its error. The ledger changes the verdict of an error that the
// model and a service can both cause.
func (s *session) compare(ctx context.Context, f frame, err error) error {
	w, call := s.world, s.timing
	call.Input = []byte(text(f.Text))
	if f.Call != nil {
		call.Input = f.Call.Arguments
	}
	if err == nil {
		w.ledger.Worked(call)
		return nil
	}
	e, ok := errors.AsType[*Error](err)
	switch {
	case ok && e.disputed:
		if err := w.ledger.Failed(ctx, call, e); err != nil {
			return err
		}
		ofModel := *e
		ofModel.kind = kindRaised
		return &ofModel
	case ok && e.kind == kindLimit && w.unchosen && !e.computed:
		// With its own kind, the error would be scored.
		hung := &Error{part: "env", kind: kindOutage, line: e.line, text: e.text + ". If it needs longer, set python.limit"}
		if err := w.ledger.Hung(ctx, call, hung); err != nil {
			w.warn(notice.TimeLimit, "hung", "a call has waited for %s, and is tried again. To end such calls sooner, or to wait longer, set python.limit", w.limit)
			return err
		}
	}
	return err
}

// truncate ends an episode whose tool has reached a safety limit. The environment scores it as it stands. Without a
// score, the model could escape a bad one by sleeping.
func (s *session) truncate(tool string, e *Error) env.Effect[*session] {
	s.world.warn(notice.TimeLimit, "safety", "the tool %s has reached a safety limit, so its rollout is scored as truncated: %s. If it needs longer, set python.limit", tool, e.text)
	s.note = &rollout.Failure{Class: rollout.FailureTask, Cause: env.CauseSafetyLimit, Detail: tool + ": " + e.text}
	if e.killed {
		s.life.Store(0) // a new worker replays the earlier actions, and gives the score
	}
	return env.Effect[*session]{State: s, Result: fmt.Sprintf("error: %s took too long", tool), Done: true, Stop: rollout.StopTimeLimit}
}
