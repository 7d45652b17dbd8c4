package openenv

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/env"
	"focus/env/internal/ordered"
	"focus/env/remote"
	"focus/rollout"
)

// actTool is the tool that takes the next action, if an action has several fields.
const actTool = "act"

// probe finds out what the model can do, and whether the server has tasks of its own.
func (p *protocol) probe(ctx context.Context) (env.Abilities, error) {
	var err error
	if p.tools, err = p.listTools(ctx); err != nil {
		return env.Abilities{}, err
	}
	if len(p.tools) == 0 {
		if err := p.readSchema(ctx); err != nil {
			return env.Abilities{}, err
		}
	}
	can := env.Abilities{Tools: p.tools, Moves: p.field != "", WritesPrompt: true, IgnoresFinalAnswer: p.field == ""}
	return can, p.addTasks(ctx, &can)
}

// listTools returns the tools of the environment. Others than environments of tools refuse
// the question.
func (p *protocol) listTools(ctx context.Context) ([]rollout.ToolSchema, error) {
	s, err := dial(ctx, p.http, p.cfg.URL)
	if err != nil {
		return nil, err
	}
	a, err := s.ask(ctx, "step", map[string]string{"type": "list_tools"})
	err = errors.Join(err, s.close())
	if _, refused := errors.AsType[*rejection](err); refused {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var tools []struct {
		Name, Description string
		InputSchema       json.RawMessage `json:"input_schema"`
	}
	// An environment whose action accepts the question by accident answers without tools.
	_ = json.Unmarshal(a.Data.Observation.fields["tools"], &tools)
	out := make([]rollout.ToolSchema, len(tools))
	for i, t := range tools {
		out[i] = rollout.ToolSchema{Name: t.Name, Description: t.Description, Parameters: t.InputSchema}
	}
	return out, nil
}

// readSchema reads which fields an action has.
func (p *protocol) readSchema(ctx context.Context) error {
	var schema struct{ Action json.RawMessage }
	if err := remote.GetJSON(ctx, p.http, p.cfg.URL, "/schema", &schema); err != nil {
		return err
	}
	var action struct {
		Properties map[string]any
		Required   []string
	}
	_ = json.Unmarshal(schema.Action, &action) // without fields it is refused below
	fields := action.Properties
	required := slices.DeleteFunc(action.Required, func(name string) bool { return name == "metadata" })
	delete(fields, "metadata")
	names := slices.Sorted(maps.Keys(fields))
	if p.cfg.Action != "" {
		if !slices.Contains(names, p.cfg.Action) {
			return fmt.Errorf("action: the server's action has no field %q, only %s", p.cfg.Action, strings.Join(names, ", "))
		}
		if slices.ContainsFunc(required, func(name string) bool { return name != p.cfg.Action }) {
			return fmt.Errorf("action: the server would refuse every action with only %q, because it requires %s: remove the key", p.cfg.Action, strings.Join(required, ", "))
		}
		p.field = p.cfg.Action
		return nil
	}
	texts := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		field, _ := fields[name].(map[string]any)
		return field["type"] != "string"
	})
	switch {
	case len(names) == 0:
		return &remote.Error{Why: remote.Refused, Server: p.cfg.URL, Err: errors.New("its environment has neither tools nor an action with fields")}
	case len(required) == 1 && takesReply(fields, required[0], texts):
		p.field = required[0]
	case len(required) == 0 && len(texts) == 1:
		p.field = texts[0]
	case len(names) == 1 && takesReply(fields, names[0], texts):
		p.field = names[0]
	default:
		parameters := ordered.Edit(schema.Action, func(key string, value json.RawMessage) json.RawMessage {
			if key != "properties" {
				return value
			}
			return ordered.Edit(value, func(name string, field json.RawMessage) json.RawMessage {
				if name == "metadata" {
					return nil
				}
				return field
			})
		})
		p.tools = []rollout.ToolSchema{{Name: actTool, Description: "Takes the next action.", Parameters: parameters}}
	}
	return nil
}

// takesReply reports whether a reply in this field is a whole action. A list or an object cannot be
// read from a text. Next to several texts, or to numbers only, the model needs the other fields too.
func takesReply(fields map[string]any, name string, texts []string) bool {
	field, _ := fields[name].(map[string]any)
	return field["type"] != "array" && field["type"] != "object" && (len(fields) == 1 || len(texts) == 1)
}
