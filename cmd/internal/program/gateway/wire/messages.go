package wire

import (
	"cmp"
	"encoding/json"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// This file follows anthropic 2.22.0: message_create_params.py, message.py and raw_message_stream_event.py
// in anthropic/types.

// messages reads a request of Messages.
func (p *parser) messages(top fields) {
	p.Thinking = top["thinking"].IsObject() && top["thinking"].Get("type").Str != "disabled"
	p.readThread(top)
	p.each("tools", top["tools"], func(tool fields) {
		// A tool of any other type is left out, because Anthropic's servers define or run it.
		if kind := cmp.Or(tool["type"].Str, "custom"); kind != "custom" {
			return
		}
		p.addTool(p.text("name", tool["name"]), tool["description"], tool["input_schema"])
	})
	if system := p.content("system", top["system"], "\n"); system != "" {
		p.addText("system", system)
	}
	p.each("messages", top["messages"], func(m fields) {
		role := p.text("role", m["role"])
		content := m["content"]
		switch {
		case role == "assistant":
			p.messagesReply(content)
		case role == "user" && content.IsArray():
			p.messagesUser(content)
		default:
			p.addContent(role, p.parts("content", content))
		}
	})
}

// messagesUser reads the blocks of a user message. Its results become tool messages, and its other blocks follow them.
func (p *parser) messagesUser(blocks gjson.Result) {
	before := len(p.Messages)
	var own content
	p.each("content", blocks, func(b fields) {
		if b["type"].Str == "tool_result" {
			p.messagesResult(b)
		} else {
			p.addBlock(&own, b)
		}
	})
	hasResults := len(p.Messages) > before
	if m := own.message(); !isEmpty(m) || !hasResults {
		p.addContent("user", m)
	}
}

// errorLine begins a result that the program marks as an error. Chat templates have no place for such a mark.
const errorLine = "[error]"

// messagesResult reads the result of a call.
func (p *parser) messagesResult(b fields) {
	result := p.parts("content", b["content"])
	if p.flag("is_error", b["is_error"]) || b["status"].Str == "failed" {
		mark := rollout.Message{Content: errorLine}
		if !isEmpty(result) {
			mark.Content += "\n"
		}
		result = mark.WithContentOf(result)
	}
	p.addResult(p.text("tool_use_id", b["tool_use_id"]), result)
}

// messagesReply reads an assistant message.
func (p *parser) messagesReply(content gjson.Result) {
	if !content.IsArray() {
		p.add(rollout.Assistant(p.text("content", content)))
		return
	}
	reply := Message{Message: rollout.Assistant("")}
	var texts, thoughts []string
	p.each("content", content, func(b fields) {
		switch b["type"].Str {
		case "thinking":
			thoughts = append(thoughts, p.text("thinking", b["thinking"]))
			reply.ReplyID = cmp.Or(reply.ReplyID, replyIDOf(b["signature"].Str))
		case "redacted_thinking":
			// Redacted reasoning is left out, because only Anthropic can read it.
		case "tool_use":
			p.addCall(&reply, p.text("id", b["id"]), p.text("name", b["name"]), b["input"])
		default:
			texts = append(texts, p.block(b))
		}
	})
	reply.Content = join(texts, "")
	reply.Reasoning = join(thoughts, "")
	p.Messages = append(p.Messages, reply)
}

// messagesFormat writes the replies of Messages.
type messagesFormat struct{}

// ending returns the fields that say why the reply ended.
func (messagesFormat) ending(r Reply) object {
	switch {
	case r.Finish == Length:
		return object{"stop_reason", "max_tokens", "stop_sequence", nil}
	case len(r.Calls) > 0:
		return object{"stop_reason", "tool_use", "stop_sequence", nil}
	case r.Finish == StopString:
		return object{"stop_reason", "stop_sequence", "stop_sequence", r.StopString}
	}
	return object{"stop_reason", "end_turn", "stop_sequence", nil}
}

func (messagesFormat) message(a *Answer, content []object, ending object, outputTokens int) object {
	return append(object{
		"id", newID("msg", a.id), "type", "message", "role", "assistant", "model", a.req.Model, "content", content,
		"usage", object{"input_tokens", a.reply.PromptTokens, "output_tokens", outputTokens},
	}, ending...)
}

func (f messagesFormat) body(a *Answer) object {
	r := a.reply
	var content []object
	if r.Reasoning != "" {
		content = append(content, object{"type", "thinking", "thinking", r.Reasoning, "signature", newID("sig", r.ID)})
	}
	// Scripts read content[0].text, so a reply without tool calls always has a block of text, even an empty one.
	if r.Text != "" || len(r.Calls) == 0 {
		content = append(content, object{"type", "text", "text", r.Text})
	}
	for _, c := range r.Calls {
		var input any = json.RawMessage(c.Arguments)
		if !json.Valid(c.Arguments) {
			input = string(c.Arguments) // the program can refuse this, and it comes back the same
		}
		content = append(content, object{"type", "tool_use", "id", c.ID, "name", c.Name, "input", input})
	}
	return f.message(a, content, f.ending(r), r.OutputTokens)
}

func (f messagesFormat) open(a *Answer) {
	a.event("message_start", "message", f.message(a, nil, object{"stop_reason", nil, "stop_sequence", nil}, 0))
}

func (messagesFormat) ping(a *Answer) { a.event("ping") }

func (f messagesFormat) finish(a *Answer) {
	r := a.reply
	index := 0
	block := func(start object, deltas ...object) {
		a.event("content_block_start", "index", index, "content_block", start)
		for _, delta := range deltas {
			a.event("content_block_delta", "index", index, "delta", delta)
		}
		a.event("content_block_stop", "index", index)
		index++
	}
	if r.Reasoning != "" {
		block(object{"type", "thinking", "thinking", "", "signature", ""},
			object{"type", "thinking_delta", "thinking", r.Reasoning}, object{"type", "signature_delta", "signature", newID("sig", r.ID)})
	}
	if r.Text != "" || len(r.Calls) == 0 {
		block(object{"type", "text", "text", ""}, object{"type", "text_delta", "text", r.Text})
	}
	for _, c := range r.Calls {
		block(object{"type", "tool_use", "id", c.ID, "name", c.Name, "input", object{}},
			object{"type", "input_json_delta", "partial_json", string(c.Arguments)})
	}
	a.event("message_delta", "delta", f.ending(r), "usage", object{"input_tokens", r.PromptTokens, "output_tokens", r.OutputTokens})
	a.event("message_stop")
}

func (messagesFormat) fail(a *Answer, detail object) { a.event("error", "error", detail) }
