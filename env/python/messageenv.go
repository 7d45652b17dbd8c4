package python

import (
	"cmp"
	"context"
	"fmt"

	"focus/env"
	"focus/rollout"
)

// This file gives a MessageEnv of tinker-cookbook the replies that its own loop would give it.

func (w *World) isMessageEnv() bool { return w.loaded.Convention == "tinker-cookbook" }

// fallBackToText implements [env.Abilities].WithoutToolCalls.
func (w *World) fallBackToText() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.withoutCalls = true
	return fmt.Sprintf("env %s: no parser reads this model's tool calls, so `step` gets each reply as text", w.cfg.Path)
}

// relayInvalid lets `step` score a reply with a malformed call. If only focus answered it, the model could escape the
// penalty for a wrong answer with such a call.
func (w *World) relayInvalid(ctx context.Context, s env.Session, a rollout.Invalid, f apply) (env.Session, *rollout.Transition, error) {
	next, tr, err := w.relayReply(ctx, s, rollout.Calls{}, cmp.Or(a.Feedback, string(a.Status)), f)
	if err != nil {
		return s, nil, err
	}
	tr.Action = a
	if len(tr.Observations) == 0 && !tr.Done {
		tr.Observations = []rollout.Message{rollout.User(a.Feedback)}
		tr.Failure = cmp.Or(tr.Failure, &rollout.Failure{Class: rollout.FailureVisible, Cause: env.CauseInvalidAction, Detail: string(a.Status)})
	}
	return next, tr, nil
}
