package remote

import (
	"context"
	"errors"
	"fmt"

	"focus/env"
	"focus/internal/base/secret"
	"focus/internal/base/service"
)

// envKey gives the [Env] in the context of a step.
type envKey struct{}

// Shown returns the text of a server's error as the model may read it, without secrets. The first
// such error is a warning, because it can be an outage whose words focus does not know. A session
// calls Shown for an error that it returns as a [Result] and not with [env.Refuse].
func Shown(ctx context.Context, text string) string {
	text = secret.Of(ctx).Hide(text)
	if e, ok := ctx.Value(envKey{}).(*Env); ok {
		e.firstShown.CompareAndSwap(nil, &text)
	}
	return text
}

// stepError returns the error of a call or a reply with its verdict, and notes a refusal.
func stepError(ctx context.Context, err error) error {
	if r, ok := errors.AsType[*env.Refusal](err); ok && r.Cause == env.CauseRefused {
		return env.Refuse("%s", Shown(ctx, r.Text))
	}
	return judged(err)
}

func (e *Env) warnings() []string {
	first := e.firstShown.Load()
	if first == nil {
		return nil
	}
	return []string{fmt.Sprintf("env %s: the server reported an error, which the model reads as its own mistake. "+
		"If it means that a service is down, match it with env.outage. The first error: %s", e.protocol.Name, service.Excerpt([]byte(*first)))}
}
