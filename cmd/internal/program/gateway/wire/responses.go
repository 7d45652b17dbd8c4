package wire

import (
	"cmp"
	"strings"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// This file follows openai/types/responses/response_create_params.py of openai 3.69.1.

// toolForm is the original form of a tool that the chat template sees as a plain function: a tool in a namespace, or
// one that takes free text.
type toolForm struct {
	namespace, name string
	// custom is true if the tool takes free text.
	custom bool
}

// customSchema returns what the model is shown for a tool that takes free text. The model must see the grammar of
// that text, if there is one, because the sampling is not constrained.
func customSchema(grammar gjson.Result) gjson.Result {
	description := ""
	if definition := grammar.Get("definition").Str; definition != "" {
		text := "It must fit this " + grammar.Get("syntax").Str + " grammar:\n" + definition
		description = `, "description": ` + string(appendString(nil, text))
	}
	return gjson.Parse(`{"type": "object", "properties": {"input": {"type": "string"` + description + `}}, "required": ["input"]}`)
}

// customArguments returns the arguments of a call with free text.
func (p *parser) customArguments(input gjson.Result) gjson.Result {
	return gjson.ParseBytes(appendJSON(nil, object{"input", p.text("input", input)}))
}

// customInput returns the free text of a call of a custom tool, which is its argument "input". If the model wrote other
// arguments, the result is their JSON.
func customInput(c rollout.ToolCall) string {
	if input := gjson.GetBytes(c.Arguments, "input"); input.Type == gjson.String {
		return input.Str
	}
	return string(c.Arguments)
}

// flatName returns the name under which the model sees a tool of a namespace, such as Codex 0.177.3 offers.
// It does not depend on the other tools, because a history may come without them.
func flatName(namespace, name string) string {
	if namespace == "" || name == "" {
		return name
	}
	return strings.TrimSuffix(namespace, "__") + "__" + name
}

// responses reads a request of Responses.
func (p *parser) responses(top fields) {
	previous := p.text("previous_response_id", top["previous_response_id"])
	p.Previous = cmp.Or(replyIDOf(previous), previous)
	p.repeated = repeatedOf(top)
	p.toolForms = map[string]toolForm{}
	p.each("tools", top["tools"], func(tool fields) { p.responsesTool("", tool) })
	if instructions := p.text("instructions", top["instructions"]); instructions != "" {
		p.addText("system", instructions)
		p.instructionCount = len(p.Messages)
	}
	top["input"] = p.withStoredPictures(top["input"])
	p.keepInput(top)
	if top["input"].Type == gjson.String {
		p.addText("user", p.text("input", top["input"]))
		return
	}
	var reply pendingReply
	p.each("input", top["input"], func(item fields) { p.item(item, &reply) })
	p.endReply(&reply)
}

// responsesTool reads a tool, or a namespace with its tools.
func (p *parser) responsesTool(namespace string, tool fields) {
	kind := cmp.Or(tool["type"].Str, "function")
	name := p.text("name", tool["name"])
	flat := flatName(namespace, name)
	switch {
	case kind == "namespace" && namespace == "" && name != "":
		p.each("tools", tool["tools"], func(inner fields) { p.responsesTool(name, inner) })
		return
	case kind == "function":
		p.addTool(flat, tool["description"], tool["parameters"])
	case kind == "custom":
		p.addTool(flat, tool["description"], customSchema(tool["format"]))
	default:
		return
	}
	if namespace != "" || kind == "custom" {
		p.toolForms[flat] = toolForm{namespace: namespace, name: name, custom: kind == "custom"}
	}
}

// pendingReply collects the items of one reply.
type pendingReply struct {
	Message
	texts, thoughts []string
}

// joinReply makes the next item of the input a part of the pending reply. If the item carries the id of another reply,
// the pending reply ends first, and a new one begins.
func (p *parser) joinReply(reply *pendingReply, replyID string) {
	if replyID != "" && reply.ReplyID != "" && replyID != reply.ReplyID {
		p.endReply(reply)
	}
	reply.Role = rollout.RoleAssistant
	reply.ReplyID = cmp.Or(reply.ReplyID, replyID)
}

// endReply adds the pending reply to the messages, if there is one.
func (p *parser) endReply(reply *pendingReply) {
	if reply.Role != "" {
		reply.Content = join(reply.texts, "")
		reply.Reasoning = join(reply.thoughts, "")
		p.Messages = append(p.Messages, reply.Message)
	}
	*reply = pendingReply{}
}

// item reads one item of the input. Reasoning, assistant messages and calls in a row are one reply.
func (p *parser) item(item fields, reply *pendingReply) {
	item = p.resolve(item)
	replyID := replyIDOf(item["id"].Str)
	switch kind := cmp.Or(item["type"].Str, "message"); kind {
	case "message":
		if role := p.text("role", item["role"]); role != "assistant" {
			p.endReply(reply)
			p.addContent(role, p.parts("content", item["content"]))
			return
		}
		p.joinReply(reply, replyID)
		reply.texts = append(reply.texts, p.content("content", item["content"], ""))
	case "reasoning":
		p.joinReply(reply, cmp.Or(replyID, replyIDOf(item["encrypted_content"].Str)))
		reply.thoughts = append(reply.thoughts, cmp.Or(p.content("content", item["content"], ""), p.content("summary", item["summary"], "")))
	case "function_call", "custom_tool_call":
		id := p.text("call_id", item["call_id"])
		arguments := item["arguments"]
		if kind == "custom_tool_call" {
			arguments = p.customArguments(item["input"])
		}
		p.joinReply(reply, cmp.Or(replyIDOf(id), replyID))
		p.addCall(&reply.Message, id, flatName(p.text("namespace", item["namespace"]), p.text("name", item["name"])), arguments)
	case "function_call_output", "custom_tool_call_output":
		p.endReply(reply)
		p.addResult(p.text("call_id", item["call_id"]), p.parts("output", item["output"]))
	default:
		// The model is shown that something is missing, and the text if the item has any.
		p.endReply(reply)
		text := p.block(item)
		if content := item["content"]; content.IsArray() || content.Type == gjson.String {
			text = cmp.Or(p.content("content", content, "\n"), text)
		}
		p.addText("user", text)
	}
}
