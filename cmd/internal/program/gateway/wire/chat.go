package wire

import (
	"github.com/tidwall/gjson"

	"focus/rollout"
)

// This file follows openai 3.69.1: completion_create_params.py, chat_completion.py and chat_completion_chunk.py
// in openai/types/chat.

// chat reads a request of Chat Completions.
func (p *parser) chat(top fields) {
	p.includeUsage = top["stream_options"].Get("include_usage").Bool()
	p.chatTools(top)
	p.each("messages", top["messages"], func(m fields) {
		switch role := p.text("role", m["role"]); role {
		case "assistant":
			p.chatReply(m)
		case "tool":
			p.addResult(p.text("tool_call_id", m["tool_call_id"]), p.parts("content", m["content"]))
		case "function":
			p.addResult(legacyCallID, p.parts("content", m["content"]))
		default:
			p.addContent(role, p.parts("content", m["content"]))
		}
	})
}

// chatReply reads an assistant message of Chat Completions. OpenAI has no field for reasoning, so it reads the fields
// that other servers use.
func (p *parser) chatReply(m fields) {
	reply := Message{Message: rollout.Assistant(p.content("content", m["content"], ""))}
	reply.Reasoning = p.text("reasoning_content", m["reasoning_content"])
	if reply.Reasoning == "" && m["reasoning"].Type == gjson.String { // vLLM's name
		reply.Reasoning = p.text("reasoning", m["reasoning"])
	}
	p.chatCalls(&reply, m)
	p.Messages = append(p.Messages, reply)
}

// chatFormat writes the replies of Chat Completions.
type chatFormat struct{}

func (chatFormat) envelope(a *Answer, kind string, choices ...object) object {
	return object{"id", "chatcmpl-" + a.id, "object", kind, "created", a.created, "model", a.req.Model, "choices", choices}
}

func (chatFormat) finishReason(a *Answer, r Reply) string {
	switch {
	case r.Finish == Length:
		return "length"
	case len(r.Calls) > 0 && a.req.legacyCalls:
		return "function_call"
	case len(r.Calls) > 0:
		return "tool_calls"
	}
	return "stop"
}

// usage returns the token counts of a response. It counts each prompt once, however many replies that prompt has.
func (chatFormat) usage(a *Answer) object {
	prompts, outputs := 0, 0
	for i, r := range a.replies() {
		if i%(1+a.req.More) == 0 {
			prompts += r.PromptTokens
		}
		outputs += r.OutputTokens
	}
	return object{"prompt_tokens", prompts, "completion_tokens", outputs, "total_tokens", prompts + outputs}
}

// logprobs returns the field logprobs of a choice. It is nil unless the request asks for logprobs.
func (chatFormat) logprobs(a *Answer, r Reply) any {
	if !a.req.Logprobs {
		return nil
	}
	return object{"content", listLogprobs(r.Tokens), "refusal", nil}
}

func (f chatFormat) body(a *Answer) object {
	var choices []object
	for i, r := range a.replies() {
		choices = append(choices, object{"index", i, "message", f.message(a, r), "logprobs", f.logprobs(a, r), "finish_reason", f.finishReason(a, r)})
	}
	return append(f.envelope(a, "chat.completion", choices...), "usage", f.usage(a))
}

func (chatFormat) message(a *Answer, r Reply) object {
	// Scripts use the content as a string, so it is null only in a reply with calls.
	var content any = r.Text
	if len(r.Calls) > 0 {
		content = orNull(r.Text)
	}
	var calls []object
	for _, c := range r.Calls {
		calls = append(calls, a.req.chatCall(c))
	}
	message := object{"role", "assistant", "content", content}
	if r.Reasoning != "" {
		message = append(message, "reasoning_content", r.Reasoning)
	}
	if calls != nil && a.req.legacyCalls {
		return append(message, "function_call", functionCall(r.Calls[0]))
	}
	if calls != nil {
		message = append(message, "tool_calls", calls)
	}
	return message
}

// chunk appends a piece of one choice. rest has further keys and values of that choice.
func (f chatFormat) chunk(a *Answer, choice int, delta object, reason string, rest ...any) {
	a.data(f.envelope(a, "chat.completion.chunk", append(object{"index", choice, "delta", delta, "finish_reason", orNull(reason)}, rest...)))
}

func (f chatFormat) open(a *Answer) {
	for choice := range 1 + a.req.More {
		f.chunk(a, choice, object{"role", "assistant", "content", ""}, "")
	}
}

// ping appends an empty chunk as a keep-alive. A comment in the stream would not reset the timers of clients that count
// chunks.
func (f chatFormat) ping(a *Answer) { f.chunk(a, 0, object{}, "") }

func (f chatFormat) finish(a *Answer) {
	for choice, r := range a.replies() {
		f.streamChoice(a, choice, r)
	}
	if a.req.includeUsage {
		a.data(append(f.envelope(a, "chat.completion.chunk"), "usage", f.usage(a)))
	}
	a.out = append(a.out, "data: [DONE]\n\n"...)
}

func (f chatFormat) streamChoice(a *Answer, choice int, r Reply) {
	if r.Reasoning != "" {
		f.chunk(a, choice, object{"reasoning_content", r.Reasoning}, "")
	}
	if a.req.Logprobs {
		f.chunk(a, choice, object{"content", r.Text}, "", "logprobs", f.logprobs(a, r))
	} else if r.Text != "" {
		f.chunk(a, choice, object{"content", r.Text}, "")
	}
	for i, c := range r.Calls {
		delta := object{"tool_calls", []object{append(object{"index", i}, a.req.chatCall(c)...)}}
		if a.req.legacyCalls {
			delta = object{"function_call", functionCall(c)}
		}
		f.chunk(a, choice, delta, "")
	}
	f.chunk(a, choice, object{}, f.finishReason(a, r))
}

func (chatFormat) fail(a *Answer, detail object) { a.data(object{"error", detail}) }
