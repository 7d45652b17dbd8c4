package python

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"focus/env"
	"focus/rollout"
)

// relayTool is the only real tool of an environment class of the plug-in for TRL, or of aviary. The tool calls of
// the model are passed to it unchecked. See `relays` in python/wire.md.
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
		if invalid, ok := a.(rollout.Invalid); ok && w.isMessageEnv() {
			return w.relayInvalid(ctx, s, invalid, f)
		}
		written, ok := a.(rollout.Calls)
		if !ok || len(written.Calls) == 0 {
			return f(ctx, s, a)
		}
		if w.loaded.RelaysReply {
			return w.relayReply(ctx, s, written, "", f)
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

// relayedReply has the arguments of [relayTool] for an environment that takes a whole reply.
type relayedReply struct {
	Content string     `json:"content"`
	Calls   []toolCall `json:"calls"`
	// Unparsed says why the parser has refused the reply.
	Unparsed string `json:"unparsed,omitempty"`
}

// relayReply plays all calls of a reply as one step. aviary gives one reward for them, and runs them all even if the
// first one ends the episode.
func (w *World) relayReply(ctx context.Context, s env.Session, written rollout.Calls, unparsed string, f apply) (env.Session, *rollout.Transition, error) {
	reply := relayedReply{Content: written.Content, Calls: []toolCall{}, Unparsed: unparsed}
	for _, c := range written.Calls {
		reply.Calls = append(reply.Calls, toolCall{c.Name, c.Arguments})
	}
	arguments, err := json.Marshal(reply)
	if err != nil {
		return s, nil, fmt.Errorf("relay the calls of a reply: %w", err)
	}
	next, tr, err := f(ctx, s, rollout.Calls{Calls: []rollout.ToolCall{{Name: relayTool, Arguments: arguments}}})
	if err != nil {
		return s, nil, err
	}
	in := next.State.(env.Episode[*session]).State
	results := in.results
	in.results = nil
	if results == nil { // the step has no results, for example after a time limit, so each call gets the reason
		results = slices.Repeat(tr.Observations, len(written.Calls))
	}
	tr.Action = written
	tr.ToolCalls *= len(written.Calls)
	tr.Observations = nil
	for i, result := range results {
		m := rollout.User("")
		if i < len(written.Calls) {
			m = rollout.ToolResult(written.Calls[i], "")
		}
		cut := w.cfg.Limits.CutMessage(result)
		if cut.Content != result.Content && tr.Failure == nil {
			tr.Failure = &rollout.Failure{Class: rollout.FailureVisible, Cause: env.CauseResultTooLong, Detail: m.Name}
		}
		tr.Observations = append(tr.Observations, m.WithContentOf(cut))
	}
	return next, tr, nil
}
