package python

import (
	"context"
	"encoding/json"
	"fmt"

	"focus/env"
	"focus/rollout"
)

// relayTool is the only real tool of an environment class of the plug-in for TRL. Each tool call of the model is passed
// to it unchecked. See `relays` in python/wire.md.
const relayTool = "call"

// relayedCall has the arguments of [relayTool].
type relayedCall struct {
	toolCall
	// First marks the first call of a reply.
	First bool `json:"first"`
}

// shownTools returns the tools that the model is told about.
func (w *World) shownTools() []rollout.ToolSchema {
	if w.loaded.Relays != nil {
		return *w.loaded.Relays
	}
	return w.loaded.Tools
}

// relayed wraps f so that each tool call goes unchecked to [relayTool], if the class relays its calls. TRL runs
// double(n=2.5) although n is an integer, and a script that comes from TRL must get the same observation.
func (w *World) relayed(f apply) apply {
	if w.loaded.Relays == nil {
		return f
	}
	return func(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
		written, ok := a.(rollout.Calls)
		if !ok {
			return f(ctx, s, a)
		}
		wrapped := rollout.Calls{Content: written.Content}
		for i, c := range written.Calls {
			arguments, err := json.Marshal(relayedCall{toolCall{c.Name, c.Arguments}, i == 0})
			if err != nil {
				return s, nil, fmt.Errorf("relay the call of %s: %w", c.Name, err)
			}
			wrapped.Calls = append(wrapped.Calls, rollout.ToolCall{ID: c.ID, Name: relayTool, Arguments: arguments})
		}
		next, tr, err := f(ctx, s, wrapped)
		if err != nil {
			return s, nil, err
		}
		tr.Action = a
		for i, c := range written.Calls { // each call has one observation
			tr.Observations[i].Name = c.Name
		}
		return next, tr, nil
	}
}
