package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"focus/env"
	"focus/internal/fault/blame"
)

// disputed is an outage that the model's action alone can have caused. text is what the model reads if it has.
type disputed struct {
	error
	text string
}

// Disputed returns the error of an action as an outage, unless the action keeps failing while others work. Then the
// model reads text as its own mistake.
func Disputed(err error, text string) error { return blame.Mark(blame.Outage, disputed{err, text}) }

func (d disputed) Unwrap() error { return d.error }

// judged runs one action on the server, and returns its result with who is to blame for an error.
func (h *held) judged(ctx context.Context, tool string, input []byte, act func(context.Context) (Result, error)) (Result, error) {
	call := blame.Call{Tool: tool, Input: input, Began: time.Now()}
	step, _ := ctx.Value(stepKey{}).(stepOf)
	step.shown = new(string)
	ctx = withStep(ctx, step)
	r, err := act(ctx)
	call.Ended = time.Now()
	if d, ok := errors.AsType[disputed](err); ok {
		if err := step.env.ledger.Failed(ctx, call, err); err != nil {
			return r, err
		}
		err = env.Refuse("%s", d.text)
	}
	err = stepError(ctx, err)
	if *step.shown != "" {
		return r, cmp.Or(h.missingName(step.env, *step.shown, input), err)
	}
	if err == nil && ctx.Err() == nil {
		step.env.ledger.Worked(call)
	}
	return r, err
}

// missingName returns an error that stops the job if the text of an error shows that the server's own code lacks a name.
func (h *held) missingName(e *Env, text string, input []byte) error {
	conversation := []string{string(input), blame.Given(h.Messages, h.Tools), blame.Given(h.completion, nil)}
	for _, m := range h.completion {
		for _, call := range m.ToolCalls {
			conversation = append(conversation, string(call.Arguments))
		}
	}
	name := blame.MissingName(text, strings.Join(conversation, "\n"))
	if name == "" {
		return nil
	}
	if byModel, _ := regexp.MatchString(e.cfg.NotOutage, text); byModel && e.cfg.NotOutage != "" { // an invalid pattern is refused
		return nil
	}
	err := fmt.Errorf("its code lacks the name %s: define or import it. If the model can cause this error, match it with env.not_outage", name)
	return &Error{Broken, e.protocol.Name, blame.Mark(blame.Job, err)}
}
