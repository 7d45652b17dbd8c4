package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"focus/env"
	"focus/internal/client/service"
	"focus/internal/fault/notice"
	"focus/internal/fault/secret"
	"focus/internal/turn/scoring"
	"focus/rollout"
)

// stepKey is the key of a [stepOf] in the context of a step.
type stepKey struct{}

type stepOf struct {
	env    *Env
	action rollout.Action
	// shown gets the error that the model reads for the running call. It is nil outside a call.
	shown *string
}

func withStep(ctx context.Context, step stepOf) context.Context {
	return context.WithValue(ctx, stepKey{}, step)
}

// Shown returns the text of a server's error as the model may read it, without secrets. The first
// error of each kind also becomes a warning, because it can be an outage whose words focus does not know.
// A session calls Shown for an error that it returns as a [Result] and not with [env.Refuse].
func Shown(ctx context.Context, text string) string {
	text = secret.Of(ctx).Hide(text)
	if s, ok := ctx.Value(stepKey{}).(stepOf); ok {
		s.env.warnOfError(kindOf(text, s.action), service.Excerpt([]byte(text)))
		if s.shown != nil {
			*s.shown = text
		}
	}
	return text
}

// stepError returns the error of a step on the server, marked with who is to blame. For a refusal with the cause
// [env.CauseRefused], which the model reads, it also hides secrets and records a warning.
func stepError(ctx context.Context, err error) error {
	if r, ok := errors.AsType[*env.Refusal](err); ok && r.Cause == env.CauseRefused {
		return env.WithMistakeTurn(env.Refuse("%s", Shown(ctx, r.Text)), scoring.MistakeOfError(err))
	}
	return withVerdict(err)
}

func (e *Env) warnOfError(kind, text string) {
	e.warnings.WarnAbout(notice.ToolError, e.protocol.Name+" "+kind, fmt.Sprintf("env %s: the server reported an error, which the model reads as its own mistake. "+
		"If it means that a service is down, match it with env.outage. The first error of this kind: %s", e.protocol.Name, text))
}

// kindOf returns a substitute for the type of an error, which servers do not send. It is the first words of the error's
// text, without numbers and without the words of the model's action.
func kindOf(text string, a rollout.Action) string {
	var action strings.Builder
	switch a := a.(type) {
	case rollout.Text:
		action.WriteString(a.Content)
	case rollout.Calls:
		for _, c := range a.Calls {
			action.Write(c.Arguments)
		}
	}
	// "no such city: Rome" and "no such city: Oslo" are one kind, and give one warning.
	actionWords := words(action.String())
	own := slices.DeleteFunc(words(text[:min(len(text), 1000)]), func(word string) bool { return slices.Contains(actionWords, word) })
	return strings.Join(own[:min(len(own), 12)], " ")
}

func words(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) })
}
