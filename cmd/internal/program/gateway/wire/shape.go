package wire

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/text/pyjson"
	"focus/rollout"
)

// Shape is what a request says about the form of its reply. Its zero value asks for nothing.
type Shape struct {
	Format Format
	// Calls is "none" or "required", or empty if the model decides whether it calls a tool.
	Calls string
	// Function is the tool that the reply must call. It may be empty.
	Function string
	// Allowed has the names of the only tools that the reply may call. It is nil if all are allowed.
	Allowed []string
	// OneCall says that the reply may have at most one call.
	OneCall bool
	// Continues says that the last message of the request is the beginning of the reply.
	// [Request.SplitPrefill] moves that message to Prefill.
	Continues bool
	Prefill   Message
	// Variables are for the chat template. Of two with the same name, the later one counts.
	Variables []Variable
}

// The values of [Shape.Calls].
const (
	CallsNone     = "none"
	CallsRequired = "required"
)

// Format asks for a reply in JSON.
type Format struct {
	// JSON is false if the reply may be any text.
	JSON bool
	// Name, Description and Schema describe the JSON schema of the reply. Schema is on one line, as Python writes it.
	// If it is empty, any JSON object will do.
	Name, Description, Schema string
}

// Variable is a value for the chat template.
type Variable struct {
	Name string
	// Value is JSON.
	Value string
	// Field is the field of the request that it comes from.
	Field string
}

// These are the values of [Variable.Name] and [Variable.Field] that the gateway treats in a special way.
const (
	EnableThinking = "enable_thinking"
	TemplateKwargs = "chat_template_kwargs"
)

// Equal reports whether two requests ask for the same form.
func (s *Shape) Equal(other *Shape) bool { return reflect.DeepEqual(s, other) }

// Allows reports whether a reply may call a tool.
func (s *Shape) Allows(tool string) bool {
	return s.Calls != CallsNone && (s.Function == "" || s.Function == tool) && (s.Allowed == nil || slices.Contains(s.Allowed, tool))
}

// shape reads the fields of [Shape]. The messages and tools must have been read.
func (p *parser) shape(top fields) {
	if p.API == Completions {
		return
	}
	p.format(top)
	p.toolChoice(top)
	p.variables(top)
	p.prefill(top)
	if p.Shape.Continues && p.Shape.Calls == CallsRequired {
		p.refuse("tool_choice forces a call, and the last message begins the reply too: leave one of them out")
	}
}

// format reads the field that asks for JSON, whichever API or server it is from.
func (p *parser) format(top fields) {
	p.typedFormat("response_format", top["response_format"])
	p.typedFormat("text.format", top["text"].Get("format"))
	p.typedFormat("output_format", top["output_format"])
	p.typedFormat("output_config.format", top["output_config"].Get("format"))
	if p.flag("structured_outputs.json_object", top["structured_outputs"].Get("json_object")) {
		p.Shape.Format = Format{JSON: true}
	}
	p.schema("structured_outputs.json", top["structured_outputs"].Get("json"))
	p.schema("guided_json", top["guided_json"])
}

// typedFormat reads a response format that is an object with the key "type", such as {"type": "json_object"}.
func (p *parser) typedFormat(name string, v gjson.Result) {
	if v.Type == gjson.Null {
		return
	}
	format := p.object(name, v)
	switch kind := format["type"].Str; kind {
	case "", "text":
	case "json_object", "json_schema":
		// Only Chat Completions has an inner object.
		if inner := format["json_schema"]; inner.Type != gjson.Null {
			format = p.object(name+".json_schema", inner)
		}
		p.Shape.Format = Format{JSON: true, Name: p.text("name", format["name"]), Description: p.text("description", format["description"])}
		p.schema(name+".schema", format["schema"])
	default:
		p.refuse("%s has the type %.40q: send text, json_object or json_schema", name, kind)
	}
}

// maxValueDepth limits the nesting of a schema or a variable.
const maxValueDepth = 200

// schema reads a JSON schema, if there is one. vLLM 0.32.0 also takes it as a string.
func (p *parser) schema(name string, v gjson.Result) {
	if v.Type == gjson.Null {
		return
	}
	text := v.Raw
	if v.Type == gjson.String {
		text = p.text(name, v)
	}
	if !strings.HasPrefix(strings.TrimSpace(text), "{") || !validJSON([]byte(text)) {
		p.refuse("%s must be a JSON object", name)
		return
	}
	p.Shape.Format.JSON = true
	p.Shape.Format.Schema = p.oneLine(name, text)
}

// oneLine rewrites JSON on one line, as chat templates write the schemas of tools. So the spelling of the JSON in the
// request does not matter, and the model reads "é" in place of "\u00e9".
func (p *parser) oneLine(name, text string) string {
	line, err := pyjson.Format{MaxDepth: maxValueDepth}.Append(nil, json.NewDecoder(strings.NewReader(text)))
	if err != nil {
		p.refuse("%s: %v", name, err)
	}
	return string(line)
}

// toolChoice reads which calls the reply may have.
func (p *parser) toolChoice(top fields) {
	s := &p.Shape
	choice := top["tool_choice"]
	mode := cmp.Or(choice.Str, choice.Get("type").Str)
	switch mode {
	case "function", "custom", "tool":
		s.Function = chosenName(choice)
		mode = CallsRequired
		if s.Function == "" {
			p.refuse("tool_choice names no tool")
		}
	case "allowed_tools":
		mode = p.allowedTools(choice)
	}
	switch mode {
	case "", "auto":
	case "none":
		s.Calls = CallsNone
	case "required", "any":
		s.Calls = CallsRequired
	default:
		p.refuse("tool_choice is %.40q: send auto, none, required, or one of the request's own tools", mode)
	}
	parallel := top["parallel_tool_calls"]
	serial := parallel.Type != gjson.Null && !p.flag("parallel_tool_calls", parallel)
	s.OneCall = serial || s.Function != "" || p.flag("disable_parallel_tool_use", choice.Get("disable_parallel_tool_use"))

	if slices.ContainsFunc(p.Tools, func(t rollout.ToolSchema) bool { return s.Allows(t.Name) }) {
		return
	}
	// No tool is left to call.
	if s.Calls == CallsRequired {
		p.refuse("tool_choice forces a call, and tools has no tool that it allows: add that tool")
	}
	*s = Shape{Format: s.Format}
	if len(p.Tools) > 0 {
		s.Calls = CallsNone
	}
}

// allowedTools reads the list of a tool_choice, and returns its mode.
func (p *parser) allowedTools(choice gjson.Result) string {
	// Only Chat Completions has an inner object.
	if inner := choice.Get("allowed_tools"); inner.IsObject() {
		choice = inner
	}
	p.Shape.Allowed = []string{}
	for _, tool := range choice.Get("tools").Array() {
		p.Shape.Allowed = append(p.Shape.Allowed, chosenName(tool))
	}
	return choice.Get("mode").Str
}

// chosenName returns the name of a tool in a tool_choice, as it is in [Request.Tools].
func chosenName(tool gjson.Result) string {
	name := cmp.Or(tool.Get("function.name").Str, tool.Get("custom.name").Str, tool.Get("name").Str)
	return strings.Clone(flatName(tool.Get("namespace").Str, name))
}

// variables reads the fields that are meant for the chat template, from the least to the most specific.
func (p *parser) variables(top fields) {
	set := func(field, name, value string) {
		p.Shape.Variables = append(p.Shape.Variables, Variable{Field: field, Name: name, Value: p.oneLine(field, value)})
	}
	effort := func(field string, v gjson.Result) {
		switch p.text(field, v) {
		case "":
			return
		case "none":
			set(field, EnableThinking, "false")
		}
		set(field, "reasoning_effort", v.Raw)
	}
	effort("reasoning.effort", top["reasoning"].Get("effort"))
	effort("reasoning_effort", top["reasoning_effort"])

	// The type "adaptive", which Claude Code 2.1.349 sends, leaves the choice to the model and so to the job.
	switch top["thinking"].Get("type").Str {
	case "enabled":
		set("thinking", EnableThinking, "true")
	case "disabled":
		set("thinking", EnableThinking, "false")
		set("thinking", "thinking_budget", "0") // the switch of Seed-OSS
	}
	if budget := top["thinking"].Get("budget_tokens"); p.count("budget_tokens", budget) > 0 {
		set("thinking.budget_tokens", "thinking_budget", budget.Raw)
	}
	if v := top[EnableThinking]; v.Type != gjson.Null {
		p.flag(EnableThinking, v)
		set(EnableThinking, EnableThinking, v.Raw)
	}
	if top[TemplateKwargs].Type == gjson.Null {
		return
	}
	kwargs := p.object(TemplateKwargs, top[TemplateKwargs])
	for _, name := range slices.Sorted(maps.Keys(kwargs)) {
		set(TemplateKwargs, strings.Clone(name), kwargs[name].Raw)
	}
}

// prefill finds out whether the last message is the beginning of the reply.
func (p *parser) prefill(top fields) {
	last := len(p.Messages) - 1
	endsWithReply := last >= 0 && p.Messages[last].Role == rollout.RoleAssistant
	field := p.fieldThatContinues(top)
	if field != "" && !endsWithReply {
		p.refuse("%s asks to continue the last message, which is not one of the assistant: add the beginning of the reply, or leave the field out", field)
	}
	if !endsWithReply {
		return
	}
	switch {
	case field != "":
	case p.API == Messages:
		// The Messages API always continues a last assistant message, and takes consecutive messages of one role as
		// one.
		first := last
		for first > 0 && p.Messages[first-1].Role == rollout.RoleAssistant {
			first--
		}
		p.Messages = append(p.Messages[:first], JoinParts(p.Messages[first:]))
	case p.API == Responses && len(p.Messages[last].ToolCalls) == 0 && isUnfinished(p.resolve(lastOf(top["input"]).Map())):
	default:
		// OpenAI's APIs and vLLM answer with a new message. LangGraph asks for its structured response in this way.
		return
	}
	p.Shape.Continues = true
}

// SplitPrefill takes the beginning of the reply out of the messages, if the request has one. Call it once.
func (r *Request) SplitPrefill() error {
	last := len(r.Messages) - 1
	switch {
	case !r.Shape.Continues:
		return nil
	case len(r.Messages[last].ToolCalls) > 0:
		return Errorf(BadRequest, "the last message is a prefill, and has a call: add the result of that call")
	case last == 0:
		return Errorf(BadRequest, "the request has only a prefill: add a message before it")
	}
	r.Shape.Prefill = r.Messages[last]
	r.Messages = r.Messages[:last]
	return nil
}

// fieldThatContinues returns the name of a field that asks to continue the last message, or an empty string.
func (p *parser) fieldThatContinues(top fields) string {
	switch {
	case p.flag("continue_final_message", top["continue_final_message"]):
		return "continue_final_message"
	case top["add_generation_prompt"].Type != gjson.Null && !p.flag("add_generation_prompt", top["add_generation_prompt"]):
		return "add_generation_prompt: false"
	// Mistral and DeepSeek mark the message. Looking for it costs a walk through all messages.
	case p.API == Chat && len(p.Messages) > 0 && p.Messages[len(p.Messages)-1].Role == rollout.RoleAssistant &&
		p.flag("prefix", lastOf(top["messages"]).Get("prefix")):
		return "prefix"
	}
	return ""
}

// isUnfinished reports whether the status of a Responses item asks the model to continue it. It follows
// should_continue_final_message of vLLM 0.32.0, in entrypoints/openai/responses/utils.py.
func isUnfinished(item fields) bool {
	status := item["status"].Str
	return status == "in_progress" || status == "incomplete"
}

func lastOf(list gjson.Result) (last gjson.Result) {
	list.ForEach(func(_, element gjson.Result) bool {
		last = element
		return true
	})
	return last
}

// JoinParts returns the parts of one reply as one message.
func JoinParts(parts []Message) Message {
	whole := parts[0]
	if len(parts) == 1 {
		return whole
	}
	var content, reasoning strings.Builder
	whole.ToolCalls = nil
	for _, part := range parts {
		content.WriteString(part.Content)
		reasoning.WriteString(part.Reasoning)
		whole.ToolCalls = append(whole.ToolCalls, part.ToolCalls...)
		whole.ReplyID = cmp.Or(part.ReplyID, whole.ReplyID)
	}
	whole.Content = content.String()
	whole.Reasoning = reasoning.String()
	return whole
}
