package render

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"focus/policy"
	"focus/policy/render/internal/jinja"
)

// formatVariable is the name under which templates read the schema of a reply.
const formatVariable = "response_format"

// findVariables returns the variables that the chat template reads, except the variables for the conversation and for
// special tokens.
func (t *Template) findVariables(special map[string]string) []string {
	names := append(t.plain.Asks(), t.forTools.Asks()...)
	if strings.Contains(t.text, formatVariable) {
		names = append(names, formatVariable) // the template may read it as a key of a message
	}
	slices.Sort(names)
	return slices.Clip(slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return name == "messages" || name == "tools" || name == "add_generation_prompt" || special[name] != ""
	}))
}

// word matches a JSON string such as "high". A template may build the name of a token from it.
var word = regexp.MustCompile(`^"[a-z]+"$`)

// withVariables implements [policy.Abilities.WithVariables].
func (c *Chat) withVariables(values map[string]json.RawMessage) (policy.Variant, error) {
	t, err := c.renderer.(*Template).withValues(values, jinja.ToolSchemas)
	if err != nil {
		return policy.Variant{}, err
	}
	varied := *c
	varied.renderer = t
	return policy.Variant{Prepare: varied.Prepare, Continue: varied.Continue, Template: newFitter(&varied, t)}, nil
}

// withValues returns a copy of the template with other values of some variables. from marks where the texts in these
// values come from.
func (t *Template) withValues(values map[string]json.RawMessage, from jinja.Source) (*Template, error) {
	t = new(*t)
	t.vars = maps.Clone(t.vars)
	// A variable such as enable_thinking decides whether the prompt has a marker, and what the history shows.
	t.markers = sync.OnceValue(t.findMarkers)
	t.rawForms = sync.OnceValue(t.findRawForms)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !slices.Contains(t.variables, name) {
			return nil, fmt.Errorf("the chat template has no variable %q", name)
		}
		source := from
		if word.Match(values[name]) {
			source = jinja.Trusted
		}
		value, err := jinja.Decode(whole(string(values[name])), source)
		if err != nil {
			return nil, fmt.Errorf("variable %s of the chat template: %w", name, err)
		}
		t.vars[name] = value
	}
	if values[formatVariable] != nil && !slices.Contains(append(t.plain.Asks(), t.forTools.Asks()...), formatVariable) {
		t.schema = member(member(t.vars[formatVariable], "json_schema"), "schema")
	}
	return t, nil
}

// member returns the value of a key, or nil if v is no dict with that key.
func member(v jinja.Value, key string) jinja.Value {
	if d, ok := v.(*jinja.Dict); ok {
		if value, has := d.Get(key); has {
			return value
		}
	}
	return nil
}

// withSchema gives the system message the schema of the reply, where the template of DeepSeek-V4 reads it.
// A conversation without a system message gets an empty one.
func (t *Template) withSchema(messages []jinja.Value) []jinja.Value {
	if t.schema == nil || len(messages) == 0 {
		return messages
	}
	system := jinja.NewDict(3)
	system.Set("role", jinja.String("system"))
	system.Set("content", jinja.String(""))
	system.Set(formatVariable, t.schema)
	if role, ok := member(messages[0], "role").(*jinja.Str); ok && role.Text() == "system" {
		system.Set("content", member(messages[0], "content"))
		messages = messages[1:]
	}
	return append([]jinja.Value{system}, messages...)
}
