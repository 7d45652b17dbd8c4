package render

import (
	"slices"
	"strings"
	"unicode/utf8"

	"focus/internal/turn/content"
	"focus/policy/render/internal/jinja"
	"focus/rollout"
)

// reasoningKeys returns the names of the variables in which a template expects reasoning.
func reasoningKeys(template string) []string {
	for _, key := range []string{"reasoning_content", "thinking", "reasoning"} {
		for _, use := range []string{"." + key, `"` + key + `"`, "'" + key + "'"} {
			if strings.Contains(template, use) {
				return []string{key}
			}
		}
	}
	return []string{"reasoning_content"}
}

// values returns messages as a template sees them. All text that comes from messages is
// marked with its source. Keys that a message does not have are absent, because templates
// check whether they are defined.
func (t *Template) values(messages []adapted) []jinja.Value {
	out := make([]jinja.Value, len(messages))
	task := t.task
	for i := range messages {
		m, opener := t.reopened(messages[:i+1])
		out[i] = t.value(i, m, opener, &task)
	}
	return out
}

func (t *Template) value(i int, m rollout.Message, opener string, task *taskTexts) *jinja.Dict {
	src := jinja.FromMessage(i)
	d := jinja.NewDict(3)
	d.Set("role", roleValue(m.Role, src))
	d.Set("content", t.content(m, opener, src, task))
	if m.Reasoning != "" {
		for _, key := range t.keys {
			d.Set(key, jinja.Untrusted(whole(m.Reasoning), src))
		}
	}
	if len(m.ToolCalls) > 0 {
		calls := make([]jinja.Value, len(m.ToolCalls))
		for k, c := range m.ToolCalls {
			calls[k] = callValue(c, src, t.limits.argumentsAsText)
		}
		d.Set("tool_calls", jinja.NewList(calls...))
	}
	if m.ToolCallID != "" {
		d.Set("tool_call_id", jinja.Untrusted(whole(m.ToolCallID), src))
	}
	if m.Name != "" {
		d.Set("name", jinja.Untrusted(whole(m.Name), src))
	}
	return d
}

// trustedRoles are shared by all messages.
var trustedRoles = []*jinja.Str{
	jinja.String(string(rollout.RoleUser)), jinja.String(string(rollout.RoleAssistant)),
	jinja.String(string(rollout.RoleTool)), jinja.String(string(rollout.RoleSystem)),
}

func roleValue(role rollout.Role, src jinja.Source) *jinja.Str {
	for _, known := range trustedRoles {
		if known.Text() == string(role) {
			return known
		}
	}
	return jinja.Untrusted(whole(string(role)), src)
}

// content returns the content of a message: a text, or a list of parts as transformers' processors pass it.
// opener begins the text of a reply, and counts as the template's own.
func (t *Template) content(m rollout.Message, opener string, src jinja.Source, task *taskTexts) jinja.Value {
	if len(m.Pictures) == 0 {
		text := textValue(&m, m.Content, src, task)
		if opener != "" {
			text = jinja.Joined(jinja.String(opener), text)
		}
		if t.limits.parts {
			return jinja.NewList(textPart(text))
		}
		return text
	}
	var parts []jinja.Value
	for text, picture := range m.Parts() {
		if picture != nil {
			parts = append(parts, mediaPart("image"))
		} else {
			parts = append(parts, textPart(textValue(&m, text, src, task)))
		}
	}
	return jinja.NewList(parts...)
}

// textValue returns a text of a message, in which the task's own texts have the source [fromTask].
func textValue(m *rollout.Message, text string, src jinja.Source, task *taskTexts) *jinja.Str {
	pieces := task.split(m, text)
	if pieces == nil {
		return jinja.Untrusted(whole(text), src)
	}
	sources := [2]jinja.Source{src, fromTask}
	parts := make([]*jinja.Str, len(pieces))
	for i, piece := range pieces {
		parts[i] = jinja.Untrusted(whole(piece), sources[i%2])
	}
	return jinja.Joined(parts...)
}

func textPart(text jinja.Value) jinja.Value {
	part := jinja.NewDict(2)
	part.Set("type", jinja.String("text"))
	part.Set("text", text)
	return part
}

func mediaPart(kind string) jinja.Value {
	part := jinja.NewDict(1)
	part.Set("type", jinja.String(kind))
	return part
}

// callValue returns a call in OpenAI's form. Its arguments are an object, or the JSON
// text of one.
func callValue(c rollout.ToolCall, src jinja.Source, asText bool) *jinja.Dict {
	var arguments jinja.Value = jinja.NewDict(0)
	text := whole(string(c.Arguments))
	if strings.TrimSpace(text) == "" {
		text = "{}"
	}
	if v, err := jinja.Decode(text, src); err == nil && !asText {
		arguments = v
	} else {
		arguments = jinja.Untrusted(text, src)
	}
	function := jinja.NewDict(2)
	function.Set("name", jinja.Untrusted(whole(c.Name), src))
	function.Set("arguments", arguments)
	d := jinja.NewDict(3)
	if c.ID != "" {
		d.Set("id", jinja.Untrusted(whole(c.ID), src))
	}
	d.Set("type", jinja.String("function"))
	d.Set("function", function)
	return d
}

// tools returns the value of the variable tools.
func (t *Template) tools(schemas []rollout.ToolSchema) (jinja.Value, error) {
	if len(schemas) == 0 || t.hidesTools() {
		return t.limits.noTools, nil
	}
	if last := t.lastTools.Load(); last != nil && slices.EqualFunc(last.schemas, schemas, content.SameTool) {
		return last.value, nil
	}
	value, err := declared(schemas)
	if err != nil {
		return nil, err
	}
	own := slices.Clone(schemas)
	for i := range own {
		own[i].Parameters = slices.Clone(own[i].Parameters)
	}
	t.lastTools.Store(&parsedTools{own, value})
	return value, nil
}

type parsedTools struct {
	schemas []rollout.ToolSchema
	value   jinja.Value
}

// declared returns the descriptions of tools as a template sees them.
func declared(schemas []rollout.ToolSchema) (jinja.Value, error) {
	list := make([]jinja.Value, len(schemas))
	for i, s := range schemas {
		line, err := toolJSON(s)
		if err != nil {
			return nil, err
		}
		if list[i], err = jinja.Decode(whole(line), jinja.ToolSchemas); err != nil {
			return nil, err
		}
	}
	return jinja.NewList(list...), nil
}

// whole returns s as valid UTF-8, because templates cannot write anything else.
func whole(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return string(repair(nil, []byte(s), nil))
}
