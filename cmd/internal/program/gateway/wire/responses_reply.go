package wire

import (
	"slices"
	"strconv"
)

// responsesFormat writes the replies of Responses. It follows response.py and response_stream_event.py in
// openai/types/responses of openai 3.69.1.
type responsesFormat struct{}

// outputItem is one item in the output of a Responses reply, with what a stream needs to send it piece by piece.
type outputItem struct {
	id string
	// fixed has the fields that stay the same while the item is streamed. atStart and atEnd have the other fields, as
	// they are before and after its text is sent.
	fixed, atStart, atEnd object
	// text is sent in the events response.TEXTEVENT.delta and response.TEXTEVENT.done. The second has it under textKey.
	text, textEvent, textKey string
	// logprobs has the tokens of the text.
	logprobs []object
	// partEvent names the events of the part that holds the text, and partIndexKey the key of its position.
	// newPart returns such a part. A call has no part.
	partEvent, partIndexKey string
	newPart                 func(text string) object
}

// items returns the items of the reply: its reasoning, its text and its calls.
func (responsesFormat) items(a *Answer) []outputItem {
	r := a.reply
	var items []outputItem
	if r.Reasoning != "" {
		items = append(items, reasoningItem(r))
	}
	if r.Text != "" || len(r.Calls) == 0 {
		items = append(items, messageItem(r))
	}
	for i, c := range r.Calls {
		items = append(items, callItem(r, i, a.req.toolForms[c.Name]))
	}
	return items
}

// reasoningItem sends the reasoning as a summary. Its encrypted_content holds only the id of the reply.
func reasoningItem(r Reply) outputItem {
	newPart := func(text string) object { return object{"type", "summary_text", "text", text} }
	return outputItem{
		id:           newID("rs", r.ID),
		fixed:        object{"type", "reasoning", "encrypted_content", newID("enc", r.ID)},
		atStart:      object{"summary", []object{}},
		atEnd:        object{"summary", []object{newPart(r.Reasoning)}},
		text:         r.Reasoning,
		textEvent:    "reasoning_summary_text",
		textKey:      "text",
		partEvent:    "reasoning_summary_part",
		partIndexKey: "summary_index",
		newPart:      newPart,
	}
}

func messageItem(r Reply) outputItem {
	newPart := func(text string) object {
		return object{"type", "output_text", "text", text, "annotations", []object{}}
	}
	logprobs := listLogprobs(r.Tokens)
	status := "completed"
	if r.Finish == Length {
		status = "incomplete"
	}
	return outputItem{
		id:           newID("msg", r.ID),
		fixed:        object{"type", "message", "role", "assistant"},
		atStart:      object{"status", "in_progress", "content", []object{}},
		atEnd:        object{"status", status, "content", []object{withLogprobs(newPart(r.Text), logprobs)}},
		text:         r.Text,
		logprobs:     logprobs,
		textEvent:    "output_text",
		textKey:      "text",
		partEvent:    "content_part",
		partIndexKey: "content_index",
		newPart:      newPart,
	}
}

// callItem returns the item for call i of a reply, in the form in which the program has offered the tool.
func callItem(r Reply, i int, form toolForm) outputItem {
	c := r.Calls[i]
	kind, idKind := "function_call", "fc"
	item := outputItem{text: string(c.Arguments), textEvent: "function_call_arguments", textKey: "arguments"}
	if form.custom {
		kind, idKind = "custom_tool_call", "ctc"
		item = outputItem{text: customInput(c), textEvent: "custom_tool_call_input", textKey: "input"}
	}
	item.id = newID(idKind, r.ID) + "_" + strconv.Itoa(i)
	item.fixed = object{"type", kind, "call_id", c.ID, "name", c.Name}
	if form.namespace != "" {
		item.fixed = object{"type", kind, "call_id", c.ID, "name", form.name, "namespace", form.namespace}
	}
	item.atStart = object{"status", "in_progress", item.textKey, ""}
	item.atEnd = object{"status", "completed", item.textKey, item.text}
	return item
}

// with returns the JSON object of the item, with the changing fields atStart or atEnd.
func (it outputItem) with(changing object) object {
	return slices.Concat(object{"id", it.id}, it.fixed, changing)
}

func (responsesFormat) response(a *Answer, status string, output []object, rest ...any) object {
	return slices.Concat(object{
		"id", newID("resp", a.id), "object", "response", "created_at", a.created, "model", a.req.Model, "status", status,
		"output", output,
	}, a.req.repeated.fields(), rest)
}

func (f responsesFormat) body(a *Answer) object {
	r := a.reply
	var output []object
	for _, item := range f.items(a) {
		output = append(output, item.with(item.atEnd))
	}
	usage := object{
		"input_tokens", r.PromptTokens, "input_tokens_details", object{"cached_tokens", 0, "cache_write_tokens", 0},
		"output_tokens", r.OutputTokens, "output_tokens_details", object{"reasoning_tokens", r.ReasoningTokens},
		"total_tokens", r.PromptTokens + r.OutputTokens,
	}
	if r.Finish == Length {
		return f.response(a, "incomplete", output, "usage", usage, "error", nil, "incomplete_details", object{"reason", "max_output_tokens"})
	}
	return f.response(a, "completed", output, "usage", usage, "error", nil, "incomplete_details", nil)
}

func (f responsesFormat) open(a *Answer) {
	a.event("response.created", "response", f.response(a, "in_progress", nil))
}

// ping appends an event as a keep-alive, because the idle timer of Codex 0.177.3 does not count comments in the stream.
func (f responsesFormat) ping(a *Answer) {
	a.event("response.in_progress", "response", f.response(a, "in_progress", nil))
}

// finish sends each item in one piece. Codex 0.177.3 needs only response.output_item.done and response.completed.
// The SDK needs the other events to assemble the response.
func (f responsesFormat) finish(a *Answer) {
	for i, item := range f.items(a) {
		position := object{"item_id", item.id, "output_index", i}
		event := func(name string, pairs ...any) { a.event("response."+name, slices.Concat(position, pairs)...) }
		a.event("response.output_item.added", "output_index", i, "item", item.with(item.atStart))
		if item.partEvent != "" {
			position = append(position, item.partIndexKey, 0)
			event(item.partEvent+".added", "part", item.newPart(""))
		}
		event(item.textEvent+".delta", "delta", item.text, "logprobs", item.logprobs)
		event(item.textEvent+".done", item.textKey, item.text, "logprobs", item.logprobs)
		if item.partEvent != "" {
			event(item.partEvent+".done", "part", withLogprobs(item.newPart(item.text), item.logprobs))
		}
		a.event("response.output_item.done", "output_index", i, "item", item.with(item.atEnd))
	}
	last := "response.completed"
	if a.reply.Finish == Length {
		last = "response.incomplete"
	}
	a.event(last, "response", f.body(a))
}

func (f responsesFormat) fail(a *Answer, detail object) {
	a.event("response.failed", "response", f.response(a, "failed", nil, "error", detail))
}
