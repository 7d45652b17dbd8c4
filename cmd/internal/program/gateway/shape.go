package gateway

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/readback"
	"focus/policy"
	"focus/rollout"
)

// shaping holds what the prompt of a request needs beside its messages: the template variables, the tools to show, an
// instruction for the format, and the prefill. It is derived from the request's [wire.Shape] and the job's chat
// template.
type shaping struct {
	*wire.Request
	// variant is the template with the variables of the request.
	variant policy.Variant
	// shown has the names of the tools that the prompt shows. It is nil if that is all of them.
	shown []string
	// style is a key that is equal for requests with the same template variables and shown tools. Only then can one
	// request continue the token ids of the other. It is empty for the job's own template with all tools.
	style string
	// instruction asks for JSON, if the template does not do that.
	instruction string
	// prefill is the beginning of the reply that the request gives. If it continues an earlier reply, it has the
	// reasoning of that reply.
	prefill wire.Message
	// ignored names the fields that have no effect on this template.
	ignored []string
}

// shape returns the [shaping] of a request. It returns a refusal if the chat template cannot take the request's
// variables.
func (m *Model) shape(req *wire.Request) (*shaping, error) {
	r := &shaping{Request: req, prefill: req.Shape.Prefill}
	values := variables{}
	if err := m.addVariables(r, values); err != nil {
		return nil, err
	}
	m.addFormat(r, values)
	m.addToolChoice(r, values)

	var err error
	r.variant, err = m.variant(values)
	if err == nil && len(values) > 0 {
		err = m.checkResponseTemplate(r)
	}
	if len(values) > 0 || r.shown != nil {
		r.style = fmt.Sprintf("%s %t %q", values, r.shown != nil, r.shown)
	}
	return r, err
}

// checkResponseTemplate refuses a request whose variables change the form of replies, so that the model's response
// template would misread them. The parser was chosen for the job's own variables.
func (m *Model) checkResponseTemplate(r *shaping) error {
	player, model := m.textAgent, readback.Model{Can: m.policy.Abilities(), Parser: m.reader}
	if len(r.Tools) > 0 {
		player, model.Tools = m.toolAgent, []rollout.ToolSchema{policy.LookUp}
	}
	if player == nil || player.Dialect() != "response_template" {
		return nil
	}
	varied := model
	varied.Can.Template = r.variant.Template
	bad := varied.Check()
	// If the job's own prompts are misread too, the request is not the cause.
	if bad == nil || model.Check() != nil {
		return nil
	}
	return wire.Refuse(wire.TemplateKwargs, "or another field of this request changes the form of a reply, so %s: "+
		"set its variable for the whole job, in policy.chat_template_kwargs", bad)
}

// variables are values for the chat template, by name.
type variables = map[string]json.RawMessage

// variant returns the chat template with some variables.
func (m *Model) variant(values variables) (policy.Variant, error) {
	if len(values) == 0 {
		return policy.Variant{Prepare: m.policy.Prepare, Continue: m.abilities.Continue, Template: m.abilities.Template}, nil
	}
	return m.abilities.WithVariables(values)
}

// readsVariable reports whether the chat template uses the variable with this name.
func (m *Model) readsVariable(name string) bool { return slices.Contains(m.abilities.Variables, name) }

// renderProbe returns the prompt of a short test conversation with some template variables. The conversation has a tool
// if the request has any, because some models have a second template for tools.
func (m *Model) renderProbe(r *shaping, values variables) (string, error) {
	v, err := m.variant(values)
	if err != nil {
		return "", err
	}
	var tools []rollout.ToolSchema
	if len(r.Tools) > 0 {
		tools = []rollout.ToolSchema{policy.LookUp}
	}
	prompt, err := v.Prepare([]rollout.Message{rollout.User("?")}, tools)
	if err != nil {
		return "", err
	}
	text, _ := m.abilities.Decode(prompt.Tokens.Slice())
	return text, nil
}

// tellsApart reports whether the template takes two values of a variable, and gives another prompt for each.
func (m *Model) tellsApart(r *shaping, name, a, b string) bool {
	if !m.readsVariable(name) {
		return false
	}
	promptA, errA := m.renderProbe(r, variables{name: []byte(a)})
	promptB, errB := m.renderProbe(r, variables{name: []byte(b)})
	return errA == nil && errB == nil && promptA != promptB
}

// addVariables adds the variables of a request that the chat template uses to values. It lists the request's fields
// whose variables have no effect as ignored.
func (m *Model) addVariables(r *shaping, values variables) error {
	followed := map[string]bool{}
	for _, v := range r.Shape.Variables {
		isKwarg := v.Field == wire.TemplateKwargs
		// DeepSeek-V3.1 switches its reasoning with the variable thinking. Other templates use that name for the text
		// of reasoning, so the variable is tested first.
		if v.Name == wire.EnableThinking && !m.readsVariable(v.Name) && m.tellsApart(r, "thinking", "true", "false") {
			v.Name = "thinking"
		}
		if !m.readsVariable(v.Name) {
			if isKwarg {
				r.ignored = append(r.ignored, v.Field)
			}
			continue
		}
		_, err := m.renderProbe(r, variables{v.Name: []byte(v.Value)})
		if err != nil && isKwarg {
			return wire.Refuse(v.Field, "has a value of %s that the chat template refuses: %v: send another one", v.Name, err)
		}
		// Programs send the efforts of their provider's models, such as "high". The template of Qwen3.8 refuses that.
		if err == nil {
			values[v.Name] = []byte(v.Value)
			followed[v.Field] = true
		}
	}
	for _, v := range r.Shape.Variables {
		if !followed[v.Field] {
			r.ignored = append(r.ignored, v.Field)
		}
	}
	return nil
}

// addToolChoice decides how the model learns which calls it may make. The opening of a forced call is added later.
func (m *Model) addToolChoice(r *shaping, values variables) {
	s := &r.Shape
	if len(r.Tools) == 0 {
		return
	}
	const name = "tool_choice"
	choice := jsonOf(s.Calls)
	if s.Function != "" {
		choice = `{"type": "function", "function": {"name": ` + jsonOf(s.Function) + `}}`
	}
	knowsChoice := s.Calls != "" && m.tellsApart(r, name, `"auto"`, choice)
	if knowsChoice {
		values[name] = []byte(choice)
	}
	if s.OneCall && s.Function == "" && m.readsVariable("parallel_tool_calls") {
		values["parallel_tool_calls"] = []byte("false")
	}
	// A model that is offered a tool and is not told to leave it alone would be blamed for calling it. So the
	// prompt leaves such tools out, as SGLang does for "none". vLLM 0.32.0 does so only with a flag.
	if s.Allowed == nil && (s.Calls != wire.CallsNone || knowsChoice) {
		return
	}
	shown := r.allowedTools()
	if len(shown) < len(r.Tools) {
		r.shown = shown
	}
}

// allowedTools returns the names of the tools that the reply may call. The result is not nil.
func (r *shaping) allowedTools() []string {
	names := []string{}
	for _, tool := range r.Tools {
		if r.Shape.Allows(tool.Name) {
			names = append(names, tool.Name)
		}
	}
	return names
}

// shownTools returns the tools of the prompt.
func (r *shaping) shownTools() []rollout.ToolSchema {
	if r.shown == nil {
		return r.Tools
	}
	return slices.DeleteFunc(slices.Clone(r.Tools), func(t rollout.ToolSchema) bool { return !slices.Contains(r.shown, t.Name) })
}

// fingerprint returns a hash of all that the shaping does to a prompt and its reply. It is empty for a request that
// needs none of it.
func (r *shaping) fingerprint() string {
	s := &r.Shape
	parts := []string{r.style, r.instruction, r.prefill.Content, r.prefill.Reasoning, s.Calls, s.Function}
	if s.OneCall {
		parts = append(parts, "one call")
	}
	if strings.Join(parts, "") == "" {
		return ""
	}
	return rollout.DeriveID(parts...)
}

// jsonOf returns a string as JSON.
func jsonOf(s string) string {
	text, _ := json.Marshal(s) // a string can always be written
	return string(text)
}
