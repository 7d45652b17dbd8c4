package wire

import (
	"cmp"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// This file has the three forms of tools in Chat Completions: functions in tools, custom tools, and the older field
// functions, whose calls have no ids.

// legacyCallID is the id that pairs a tool call with its result in a request with the older field functions, where
// calls have no ids.
const legacyCallID = "call"

// chatTools reads the tools of a request.
func (p *parser) chatTools(top fields) {
	p.toolForms = map[string]toolForm{}
	p.each("tools", top["tools"], func(tool fields) {
		switch cmp.Or(tool["type"].Str, "function") {
		case "function":
			p.chatFunction(p.object("function", tool["function"]))
		case "custom":
			custom := p.object("custom", tool["custom"])
			name := p.text("name", custom["name"])
			p.addTool(name, custom["description"], customSchema(custom["format"].Get("grammar")))
			p.toolForms[name] = toolForm{name: name, custom: true}
		}
	})
	modern := len(p.Tools)
	p.each("functions", top["functions"], p.chatFunction)
	p.legacyCalls = len(p.Tools) > modern
	if !p.legacyCalls {
		return
	}
	if modern > 0 {
		p.refuse("the request has both functions and tools: send only tools")
	}
	// The older fields are translated into parallel_tool_calls and tool_choice, which are read later.
	top["parallel_tool_calls"] = gjson.Parse("false")
	choice := top["function_call"]
	if choice.IsObject() {
		choice = gjson.ParseBytes(appendJSON(nil, object{"type", "function", "name", choice.Get("name").Str}))
	}
	top["tool_choice"] = choice
}

func (p *parser) chatFunction(f fields) {
	p.addTool(p.text("name", f["name"]), f["description"], f["parameters"])
}

// chatCalls reads the calls of an assistant message.
func (p *parser) chatCalls(reply *Message, m fields) {
	p.each("tool_calls", m["tool_calls"], func(call fields) {
		id := p.text("id", call["id"])
		if call["type"].Str == "custom" {
			custom := p.object("custom", call["custom"])
			p.addCall(reply, id, p.text("name", custom["name"]), p.customArguments(custom["input"]))
			return
		}
		f := p.object("function", call["function"])
		p.addCall(reply, id, p.text("name", f["name"]), f["arguments"])
	})
	if call := m["function_call"]; call.Type != gjson.Null {
		f := p.object("function_call", call)
		p.addCall(reply, legacyCallID, p.text("name", f["name"]), f["arguments"])
	}
}

// chatCall returns a call in the form in which the program has offered its tool.
func (r *Request) chatCall(c rollout.ToolCall) object {
	if r.toolForms[c.Name].custom {
		return object{"id", c.ID, "type", "custom", "custom", object{"name", c.Name, "input", customInput(c)}}
	}
	return object{"id", c.ID, "type", "function", "function", functionCall(c)}
}

func functionCall(c rollout.ToolCall) object {
	return object{"name", c.Name, "arguments", string(c.Arguments)}
}
