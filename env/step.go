package env

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"focus/internal/text/shorten"
	"focus/rollout"
)

// phase says whether the rollout may go on after this action.
type phase int

const (
	playing phase = iota
	finishing
)

// Step applies an action.
func (e *ToolEnv[S]) Step(ctx context.Context, s Session, a rollout.Action) (Session, *rollout.Transition, error) {
	return e.apply(ctx, s, a, playing)
}

// Finish applies the reply to the final instruction. Only final tools run, a
// text reply is scored as the answer, and the episode ends in any case.
func (e *ToolEnv[S]) Finish(ctx context.Context, s Session, a rollout.Action) (Session, *rollout.Transition, error) {
	return e.apply(ctx, s, a, finishing)
}

func (e *ToolEnv[S]) apply(ctx context.Context, s Session, a rollout.Action, p phase) (Session, *rollout.Transition, error) {
	if err := ctx.Err(); err != nil {
		return s, nil, err
	}
	ep, err := e.episode(s)
	if err != nil {
		return s, nil, err
	}
	if ep.Over {
		return s, nil, fmt.Errorf("%s: the episode has already ended", e.cfg.Name)
	}
	tr := &rollout.Transition{Action: a}
	tools := e.offered(ep.State)
	switch a := a.(type) {
	case rollout.Calls:
		if len(a.Calls) == 0 {
			ep, err = e.applyText(ctx, ep, s.Workspace, tr, a.Content, p)
			break
		}
		ep, err = e.runCalls(ctx, ep, s.Workspace, tr, a.Calls, p)
	case rollout.Text:
		ep, err = e.applyText(ctx, ep, s.Workspace, tr, *cmp.Or(a.Chosen, &a.Content), p)
	case rollout.TokenChunk:
		if a.Final || p == finishing {
			ep, err = e.applyText(ctx, ep, s.Workspace, tr, *cmp.Or(a.Chosen, &a.Reply), p)
		}
	case rollout.Invalid:
		e.observe(tr, a.Feedback)
		tr.Failure = visible(CauseInvalidAction, string(a.Status))
	default:
		return s, nil, fmt.Errorf("%s: action of unknown type %T", e.cfg.Name, a)
	}
	if err != nil {
		return s, nil, err
	}
	if p == finishing && !tr.Done {
		e.end(ep, tr, rollout.StopMaxSteps)
	}
	if !tr.Done {
		tr.Tools, err = e.changedTools(tools, ep.State)
		if err != nil {
			return s, nil, err
		}
	}
	ep.Over = tr.Done
	return Session{State: ep, Workspace: s.Workspace}, tr, nil
}

// applyText handles a reply without a tool call.
func (e *ToolEnv[S]) applyText(ctx context.Context, ep Episode[S], ws rollout.Workspace, tr *rollout.Transition, reply string, p phase) (Episode[S], error) {
	if e.cfg.Reply != nil {
		return e.runReply(ctx, ep, ws, tr, reply)
	}
	if e.cfg.Answer != nil && (e.cfg.AnswerEnds || p == finishing) {
		score := e.answer(ep.State, reply)
		tr.Outcome, tr.Done, tr.Stop = &score, true, rollout.StopAnswered
		return ep, nil
	}
	e.observe(tr, e.cfg.Nudge)
	tr.Failure = visible(causeNoCall, "")
	return ep, nil
}

// replyHandler stands for the name of a tool in what the model and the user read about [ToolConfig].Reply.
const replyHandler = "the environment"

// runReply runs the handler of replies under the rules of a tool that may change
// something. Its result is a user message, because it answers no call.
func (e *ToolEnv[S]) runReply(ctx context.Context, ep Episode[S], ws rollout.Workspace, tr *rollout.Transition, reply string) (Episode[S], error) {
	handle := Tool[S]{run: func(ctx context.Context, c Call[S], _ json.RawMessage) (Effect[S], error) {
		return e.cfg.Reply(ctx, c, reply)
	}}
	slots := []slot[S]{{call: rollout.ToolCall{Name: replyHandler, Arguments: []byte(reply)}, tool: &handle}}
	if err := e.runSlots(ctx, &ep, ws, tr, slots); err != nil {
		if broken, ok := errors.AsType[*ToolError](err); ok {
			err = broken.Err // no tool was called
		}
		return ep, err
	}
	tr.ToolCalls = 0
	// A tool that crashes has got bad arguments, but a game must be able to read any reply. If the model read
	// the error and went on, a bug in one branch of the handler would teach it to avoid that branch.
	switch s := slots[0]; {
	case s.cause == causeToolPanic:
		breakOff(tr, causeEnvRaised, s.detail)
	case s.cause == CauseToolTimeout && !s.late && !e.outOfTime(ep):
		breakOff(tr, causeEnvTimeLimit, s.text)
	}
	if tr.Broke {
		return ep, nil
	}
	if said := tr.Observations[0]; said.Content != "" || len(said.Pictures) > 0 {
		tr.Observations[0] = rollout.User("").WithContentOf(said)
	} else {
		tr.Observations = nil
	}
	return ep, nil
}

// The causes of a handler of replies that breaks are those of `step` in Python.
const (
	causeEnvRaised    = "env_raised"
	causeEnvTimeLimit = "env_time_limit"
)

// breakOff ends an episode without a reward.
func breakOff(tr *rollout.Transition, cause, detail string) {
	failure := &rollout.Failure{Class: rollout.FailureTask, Cause: cause, Detail: detail}
	*tr = rollout.Transition{Action: tr.Action, Done: true, Stop: rollout.StopEnvDone, Failure: failure, Broke: true}
}

// outOfTime reports whether the calls of an episode have used up its time.
func (e *ToolEnv[S]) outOfTime(ep Episode[S]) bool {
	return e.cfg.Limits.EpisodeTime > 0 && ep.ToolTime >= e.cfg.Limits.EpisodeTime
}

// end ends an episode that has no answer.
func (e *ToolEnv[S]) end(ep Episode[S], tr *rollout.Transition, why rollout.StopReason) {
	tr.Done, tr.Stop = true, why
	if tr.Outcome == nil && e.cfg.Score != nil {
		score := e.score(ep.State)
		tr.Outcome = &score
	}
}

// Score returns the outcome of an episode that ends here without an answer. It
// returns nil when there is no score, or when the episode has already ended.
func (e *ToolEnv[S]) Score(_ context.Context, s Session) (*float64, error) {
	ep, err := e.episode(s)
	if err != nil || ep.Over || e.cfg.Score == nil {
		return nil, err
	}
	score := e.score(ep.State)
	return &score, nil
}

// observe appends a message that does not answer a call. It is a user message,
// because chat templates refuse a tool message without a call.
func (e *ToolEnv[S]) observe(tr *rollout.Transition, text string) {
	tr.Observations = append(tr.Observations, rollout.User(e.bounded(text)))
}

func visible(cause, detail string) *rollout.Failure {
	return &rollout.Failure{Class: rollout.FailureVisible, Cause: cause, Detail: shorten.Prefix(ValidUTF8(detail), 500)}
}
