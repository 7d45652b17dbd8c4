package wire

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

const (
	// maxIgnored limits the names in [Request.Ignored], since a program chooses some of them.
	maxIgnored = 32
	// billingLine begins the system prompt of Claude Code 2.1.349.
	billingLine = "x-anthropic-billing-header:"
)

// fields is a JSON object. A key that it lacks reads as null.
type fields = map[string]gjson.Result

// parser reads a body into a [Request]. It keeps the first error, and after an error its methods go on with empty
// values.
type parser struct {
	*Request
	err *Error
	// list and index name the element of the body that is being read, such as messages[3], for the text of an error.
	list  string
	index int
	// ignoredFields has the names from player.ignore_fields, which are counted and not refused.
	ignoredFields []string
	// pictures has the session's earlier pictures, and is nil if the model is shown only text. decoded counts the
	// pictures of this request that were read from base64.
	pictures *Pictures
	decoded  int
}

// Parse reads the body of a request. The header may be nil. An error is an [Error].
func Parse(api API, body []byte, h http.Header) (*Request, error) {
	return Route{API: api}.Parse(body, h)
}

// Parse is like the function [Parse], for a request of a session.
func (rt Route) Parse(body []byte, h http.Header) (*Request, error) {
	api := rt.API
	if !validJSON(body) {
		return nil, Errorf(BadRequest, "the body is not valid JSON")
	}
	if !utf8.Valid(body) {
		body = bytes.ToValidUTF8(body, []byte("\uFFFD"))
	}
	p := &parser{Request: &Request{API: api, Thinking: true, store: rt.Store}, ignoredFields: rt.IgnoredFields, pictures: rt.Pictures}
	top := p.object("the body", gjson.ParseBytes(body))
	p.checkFields(top)
	p.common(top)
	switch api {
	case Chat:
		p.chat(top)
	case Messages:
		p.messages(top)
	case Responses:
		p.responses(top)
	case Completions:
		p.completions(top)
	}
	p.shape(top)
	if len(p.Messages) == 0 && len(p.Prompts) == 0 && p.Previous == "" {
		p.refuse("the request has no messages")
	}
	if p.err != nil {
		return nil, p.err
	}
	orderResults(p.Messages)
	p.readHeader(h, top["client_metadata"].Get("x-codex-turn-metadata").Str)
	return p.Request, nil
}

// maxFastDepth is the deepest nesting that gjson is trusted with.
const maxFastDepth = 10000

// validJSON reports whether a body is valid JSON. It uses gjson if the body has few brackets: gjson is faster than
// package json, but has no limit on the depth of its recursion.
func validJSON(body []byte) bool {
	brackets := bytes.Count(body, []byte("[")) + bytes.Count(body, []byte("{"))
	if brackets > maxFastDepth {
		return json.Valid(body)
	}
	return gjson.ValidBytes(body)
}

// common reads the fields that mean the same in each API.
func (p *parser) common(top fields) {
	p.Model = p.text("model", top["model"])
	p.Stream = p.flag("stream", top["stream"])
	for _, key := range []string{"max_tokens", "max_completion_tokens", "max_output_tokens"} {
		p.MaxTokens = cmp.Or(p.count(key, top[key]), p.MaxTokens)
	}
	p.choices(top)
	p.KeepStop = p.flag("include_stop_str_in_output", top["include_stop_str_in_output"])
	for _, key := range []string{"stop", "stop_sequences"} {
		for _, stop := range top[key].Array() {
			if s := p.text(key, stop); s != "" {
				p.Stop = append(p.Stop, s)
			}
		}
	}
}

// ignore adds a name to [Request.Ignored].
func (p *parser) ignore(name string) {
	name = printableName(name)
	if len(p.Ignored) < maxIgnored && !slices.Contains(p.Ignored, name) {
		p.Ignored = append(p.Ignored, name)
	}
}

// refuse records why the request is bad, with the position of the element that is being read.
func (p *parser) refuse(format string, args ...any) {
	if p.err != nil {
		return
	}
	p.err = Errorf(BadRequest, format, args...)
	if p.list != "" {
		p.err.Param = fmt.Sprintf("%s[%d]", p.list, p.index)
		p.err.Message = p.err.Param + ": " + p.err.Message
	}
}

// refuseField records that the value of a field cannot be served, unless there is an error already; see [Refuse].
func (p *parser) refuseField(name, format string, args ...any) {
	if p.err == nil {
		p.err = Refuse(name, format, args...)
	}
}

// refuseType records that the value of a field has another type than want.
func (p *parser) refuseType(name, want string) {
	if p.err != nil {
		return
	}
	p.refuse("%s must be %s", name, want)
	p.err.Param = cmp.Or(p.err.Param, name)
}

// flag reads a field that is true or false. A missing field is false.
func (p *parser) flag(name string, v gjson.Result) bool {
	if v.Type != gjson.Null && !v.IsBool() {
		p.refuseType(name, "true or false")
	}
	return v.Type == gjson.True
}

// count reads a field that is a whole number. It returns 0 for a number below 1, which some clients send for "no
// limit".
func (p *parser) count(name string, v gjson.Result) int {
	if v.Type != gjson.Null && (v.Type != gjson.Number || v.Num != math.Trunc(v.Num)) {
		p.refuseType(name, "a whole number")
	}
	return int(min(max(v.Num, 0), math.MaxInt32))
}

// text reads a field that is a string. The result shares no memory with the body, and is empty for a missing field.
func (p *parser) text(name string, v gjson.Result) string {
	switch {
	case v.Type == gjson.Null:
		return ""
	case v.Type != gjson.String:
		p.refuseType(name, "a string")
		return ""
	case len(v.Raw) == len(v.Str)+2: // without an escape, Str is a part of the body
		return strings.Clone(v.Str)
	case strings.Contains(v.Str, "\uFFFD"): // gjson loses an escape that follows half a surrogate pair
		var s string
		if json.Unmarshal([]byte(v.Raw), &s) == nil {
			return s
		}
	}
	return v.Str
}

func (p *parser) object(name string, v gjson.Result) fields {
	if !v.IsObject() {
		p.refuse("%s must be an object", name)
		return nil
	}
	return v.Map()
}

// each reads a list of objects. An error names the element of the outermost list.
func (p *parser) each(name string, v gjson.Result, read func(fields)) {
	if v.Type == gjson.Null {
		return
	}
	if !v.IsArray() {
		p.refuseType(name, "a list")
		return
	}
	outermost := p.list == ""
	what := "each element of " + name
	if outermost {
		p.list = name
		p.index = 0
		defer func() { p.list = "" }()
	}
	v.ForEach(func(_, element gjson.Result) bool {
		read(p.object(what, element))
		if outermost {
			p.index++
		}
		return p.err == nil
	})
}

// content reads a field that is a string or a list of blocks, and returns its texts joined by the separator.
func (p *parser) content(name string, v gjson.Result, separator string) string {
	if !v.IsArray() {
		return p.text(name, v)
	}
	var texts []string
	p.each(name, v, func(block fields) { texts = append(texts, p.block(block)) })
	return join(texts, separator)
}

// block returns the text of a block, or a note in place of what the model cannot be shown.
func (p *parser) block(b fields) string {
	kind := b["type"].Str
	switch kind {
	case "", "text", "input_text", "output_text", "summary_text", "reasoning_text":
		return p.text("text", b["text"])
	case "refusal":
		return p.text("refusal", b["refusal"])
	case "tool_reference":
		return p.text("tool_name", b["tool_name"])
	case "search_result":
		return join([]string{p.text("title", b["title"]), p.text("source", b["source"]), p.content("content", b["content"], "\n")}, "\n")
	case "document":
		if source := b["source"]; isTextDocument(source) {
			return join([]string{p.text("title", b["title"]), p.text("context", b["context"]), p.text("data", source.Get("data"))}, "\n")
		}
	}
	if isPictureKind(kind) && p.showsPictures() {
		p.omitPicture(picturePlaceField, "a reply of the model cannot have a picture: move it to a user message")
	}
	return omitted(mediaName(kind))
}

// omitted returns the note that the model sees in place of a picture or a file.
func omitted(name string) string { return "[" + name + " omitted]" }

// join joins the texts that are not empty.
func join(texts []string, separator string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), separator)
}

// addText adds a system or user message.
func (p *parser) addText(role, text string) { p.addContent(role, rollout.Message{Content: text}) }

// addContent adds a system or user message whose content may have pictures. It drops Claude Code's billing line from a
// system message.
func (p *parser) addContent(role string, content rollout.Message) {
	switch role {
	case "user":
		content.Role = rollout.RoleUser
		p.add(content)
	case "system", "developer":
		// The billing line changes between requests. In the prompt, each change would start a new training sequence.
		if strings.HasPrefix(content.Content, billingLine) && content.Pictures == nil {
			_, content.Content, _ = strings.Cut(content.Content, "\n")
			if content.Content == "" {
				return
			}
		}
		content.Role = rollout.RoleSystem
		p.add(content)
	default:
		p.refuse("role %.40q is unknown", role)
	}
}

func (p *parser) add(m rollout.Message) { p.Messages = append(p.Messages, Message{Message: m}) }

// addResult adds the result of a call.
func (p *parser) addResult(id string, content rollout.Message) {
	content.Role = rollout.RoleTool
	content.ToolCallID = id
	p.add(content)
}

// addCall adds a call to a reply. Its arguments are JSON in Messages, and a string with JSON in OpenAI's APIs.
func (p *parser) addCall(m *Message, id, name string, arguments gjson.Result) {
	text := arguments.Raw
	if arguments.Type == gjson.String || arguments.Type == gjson.Null {
		text = p.text("arguments", arguments)
	}
	if name == "" {
		p.refuse("a tool call has no name")
	}
	m.ToolCalls = append(m.ToolCalls, rollout.ToolCall{ID: id, Name: name, Arguments: []byte(cmp.Or(text, "{}"))})
	m.ReplyID = cmp.Or(replyIDOf(id), m.ReplyID)
}

// addTool adds a tool to the request. A tool without a schema takes no arguments.
func (p *parser) addTool(name string, description, parameters gjson.Result) {
	if name == "" {
		p.refuse("a tool has no name")
	}
	schema := `{"type": "object", "properties": {}}`
	if parameters.IsObject() {
		schema = parameters.Raw
	} else if parameters.Type != gjson.Null {
		p.refuse("the schema of the tool %.80q must be an object", name)
	}
	p.Tools = append(p.Tools, rollout.ToolSchema{Name: name, Description: p.text("description", description), Parameters: []byte(schema)})
}
