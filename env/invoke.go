package env

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"focus/env/internal/timelimit"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/turn/picture"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// reply is the result of a handler.
type reply[S any] struct {
	effect   Effect[S]
	err      error
	panicked bool
	// late says that the handler returned after its time limit.
	late bool
}

// invoke runs one handler with a time limit and records its result in s. An
// error means that the environment broke.
//
// A handler that does not return after its time limit and the grace is
// abandoned; only Close waits for it. If the rollout has a workspace, the
// handler may still write to it, so the rollout ends. Without a workspace, its
// result is ignored and the rollout goes on.
func (e *ToolEnv[S]) invoke(ctx context.Context, s *slot[S], c Call[S], timed timelimit.Call) error {
	s.ran = true
	limit := timed.Limit
	if limit == timelimit.Own {
		return e.record(ctx, s, e.runWatched(ctx, s.tool, c, s.call), limit)
	}
	timed.Tool, timed.Input = s.call.Name, s.call.Arguments
	began := time.Now()
	var broke, err error
	s.waited, err = e.gate.Run(ctx, timed, func(callCtx context.Context) {
		broke = e.await(ctx, callCtx, s, c, limit)
	})
	if err := cmp.Or(err, broke); err != nil || !timed.Unchosen {
		return err
	}
	return e.compare(ctx, s, blame.Call{Tool: timed.Tool, Input: timed.Input, Began: began, Ended: time.Now()})
}

// compare enters a call that has only the safety limit into the ledger. It returns an error if the call has reached
// that limit, and the model may not be the cause.
func (e *ToolEnv[S]) compare(ctx context.Context, s *slot[S], call blame.Call) error {
	if s.cause != CauseToolTimeout && !s.late {
		if s.cause == "" {
			e.ledger.Worked(call)
		}
		return nil
	}
	text := fmt.Sprintf("%s has reached the safety limit of %s. If it needs longer, set env.limits.call_time", call.Tool, timelimit.Safety)
	if err := e.ledger.Hung(ctx, call, errors.New(text)); err != nil {
		return &ToolError{Tool: call.Tool, Err: err}
	}
	s.hung = true
	return nil
}

// await runs a handler until it returns or is abandoned.
func (e *ToolEnv[S]) await(ctx, callCtx context.Context, s *slot[S], c Call[S], limit time.Duration) error {
	back := make(chan reply[S], 1)
	e.handlers.Go(func() { back <- e.runWatched(callCtx, s.tool, c, s.call) })
	var r reply[S]
	select {
	case r = <-back:
	case <-callCtx.Done():
		grace := time.NewTimer(e.cfg.Limits.Grace)
		defer grace.Stop()
		select {
		case r = <-back:
		case <-grace.C:
			if err := ctx.Err(); err != nil {
				return err
			}
			s.stuck = c.Workspace != nil
			s.cause, s.text = CauseToolTimeout, fmt.Sprintf("%s took over %s", s.call.Name, limit)
			return nil
		}
	}
	return e.record(ctx, s, r, limit)
}

// record writes the result of a handler into s.
func (e *ToolEnv[S]) record(ctx context.Context, s *slot[S], r reply[S], limit time.Duration) error {
	refusal, refused := errors.AsType[*Refusal](r.err)
	switch {
	case r.panicked:
		s.cause, s.text, s.detail = causeToolPanic, s.call.Name+" crashed on these arguments", r.err.Error()
		e.warnOfPanic(ctx, s.call.Name, r.err)
	case r.err == nil && len(r.effect.Content().Pictures) > picture.MaxInRollout:
		return &ToolError{Tool: s.call.Name, Err: picture.ErrTooMany}
	case r.err == nil:
		s.effect, s.late = r.effect, r.late
	case ctx.Err() != nil:
		return ctx.Err()
	case isOutage(r.err):
		// The tool knows that its service is down, so a late answer is not the model's mistake either.
		return &ToolError{Tool: s.call.Name, Err: r.err}
	case r.late && blame.OfConnection(r.err) != blame.Gone:
		s.cause, s.text = CauseToolTimeout, fmt.Sprintf("%s took over %s", s.call.Name, limit)
	case refused:
		// The error of an HTTP library can have a URL with the key of the tool.
		s.cause, s.text = refusal.Cause, secret.Of(ctx).Hide(refusal.Text)
		s.effect.MistakeTurn = scoring.MistakeOfError(r.err)
	case blame.Behind(r.err) == blame.Outage:
		return &ToolError{Tool: s.call.Name, Err: blame.Mark(blame.Outage, r.err)}
	default:
		return &ToolError{Tool: s.call.Name, Err: r.err}
	}
	return nil
}

// runWatched runs a handler, and watches what it does with its state.
func (e *ToolEnv[S]) runWatched(ctx context.Context, t *Tool[S], c Call[S], call rollout.ToolCall) reply[S] {
	if e.changes.begin(&c.State) {
		defer e.changes.end(&e.warnings)
	}
	r := runRecovered(ctx, t, c, call.Arguments)
	if r.err == nil {
		noteEffect(e.resets[call.Name], &c.State, &r.effect)
	}
	return r
}

func runRecovered[S any](ctx context.Context, t *Tool[S], c Call[S], args []byte) (r reply[S]) {
	defer func() {
		p := recover()
		if err, ok := p.(error); ok && blame.Behind(err) == blame.Outage {
			r = reply[S]{err: err}
		} else if p != nil {
			r = reply[S]{panicked: true, err: fmt.Errorf("panic: %v\n%s", p, debug.Stack())}
		}
	}()
	effect, err := t.run(ctx, c, args)
	return reply[S]{effect: effect, err: err, late: ctx.Err() != nil || timedOut(ctx, err)}
}

// timedOut reports whether a handler gave the deadline of ctx to a connection, and reached it there.
func timedOut(ctx context.Context, err error) bool {
	deadline, _ := ctx.Deadline()
	return errors.Is(err, os.ErrDeadlineExceeded) && !time.Now().Before(deadline)
}
