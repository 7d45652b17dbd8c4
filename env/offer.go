package env

import (
	"bytes"
	"fmt"
	"slices"

	"focus/internal/text/shorten"
	"focus/internal/turn/content"
	"focus/rollout"
)

// This file decides which tools a [ToolEnv] offers in a state.

// offered returns the tools that the model may call in a state.
func (e *ToolEnv[S]) offered(s S) []Tool[S] {
	if e.cfg.Offer == nil {
		return e.cfg.Tools
	}
	return e.cfg.Offer(s)
}

// changedTools returns the schemas of the tools in a state, or nil if they are those of before.
func (e *ToolEnv[S]) changedTools(before []Tool[S], s S) ([]rollout.ToolSchema, error) {
	if e.cfg.Offer == nil {
		return nil, nil
	}
	now := e.cfg.Offer(s)
	if slices.EqualFunc(before, now, func(a, b Tool[S]) bool { return content.SameTool(a.Schema, b.Schema) }) {
		return nil, nil
	}
	for i := range now {
		if err := now[i].checkMade(i); err != nil {
			return nil, fmt.Errorf("environment %s: ToolConfig.Offer: %w", e.cfg.Name, err)
		}
	}
	return schemasOf(now), nil
}

// checkOf returns the check of a tool's arguments. One that only [ToolConfig].Offer has is compiled for each call, so
// that the memory does not grow with the number of tasks.
func (e *ToolEnv[S]) checkOf(t *Tool[S]) (argumentCheck, error) {
	known := e.tools[t.Schema.Name]
	if known != nil && known.Unchecked == t.Unchecked && bytes.Equal(known.Schema.Parameters, t.Schema.Parameters) {
		return e.checks[t.Schema.Name], nil
	}
	return t.compile()
}

func (t *Tool[S]) compile() (argumentCheck, error) {
	if t.Unchecked {
		return argumentCheck{}, nil
	}
	return compileParameters(t.Schema)
}

// checkMade refuses a tool without a name, a handler or a schema. i is its place in its list.
func (t *Tool[S]) checkMade(i int) error {
	switch {
	case t.Schema.Name == "" || t.run == nil:
		return unmadeTool(i, t.Schema.Name)
	case len(t.Schema.Parameters) == 0 && t.noParameters != nil:
		return fmt.Errorf("tool %q: %w; change the type, or write Schema.Parameters by hand", t.Schema.Name, t.noParameters)
	}
	return nil
}

func unmadeTool(i int, name string) error {
	return fmt.Errorf("tool %d, %q: a tool needs a handler and a unique name; make it with NewTool", i, name)
}

// toolNamed returns nil if no tool has the name.
func toolNamed[S any](tools []Tool[S], name string) *Tool[S] {
	for i := range tools {
		if tools[i].Schema.Name == name {
			return &tools[i]
		}
	}
	return nil
}

// schemasOf never returns nil, which would keep the tools of before.
func schemasOf[S any](tools []Tool[S]) []rollout.ToolSchema {
	out := make([]rollout.ToolSchema, len(tools))
	for i := range tools {
		out[i] = tools[i].Schema
	}
	return out
}

// refuseUnknown tells the model that it has called none of the tools.
func (s *slot[S]) refuseUnknown(tools []Tool[S]) {
	others := "there are no tools"
	if len(tools) > 0 {
		others = "only " + content.ToolNames(schemasOf(tools))
	}
	s.refuse(CauseUnknownTool, "no tool %q, %s", shorten.Prefix(ValidUTF8(s.call.Name), 64), others)
}

// refuseWithdrawn refuses the calls of tools that an earlier call of the same reply has taken away.
func refuseWithdrawn[S any](slots []slot[S], tools []Tool[S]) {
	for i := range slots {
		if s := &slots[i]; s.tool != nil && toolNamed(tools, s.call.Name) == nil {
			s.refuseUnknown(tools)
		}
	}
}
