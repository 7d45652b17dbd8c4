package gateway

import (
	"errors"
	"slices"
	"sort"
	"strings"

	"focus/cmd/internal/program/gateway/wire"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// The opening of a reply is the part that stands in its prompt: a prefill, or the beginning of a forced call.
// The parser reads it with the sampled ids, but it is not trained.

// opening says how the end of a prompt changes when it gets the beginning of its reply.
type opening struct {
	// drop is the end of the prompt that a reply with this opening does not have, such as "<think>\n".
	drop string
	// texts are the possible beginnings of the reply, such as one for each allowed tool. The prompt gets the tokens
	// that all of them begin with.
	texts []string
}

// These words are placeholders in a reply that the chat template is asked to write, so that the place of a text or a
// tool's name can be found. No template contains them.
const (
	someText = "zq7text"
	someTool = "zq7tool"
)

// addReplyOpening appends the prefill of a turn, or the beginning of its forced tool call, to its prompt. The prompt
// was rendered from history.
func (m *Model) addReplyOpening(t *turn, history []rollout.Message) error {
	r := t.shaping
	switch {
	case r.hasPrefill():
		o, err := m.prefillOpening(t, history)
		if err != nil {
			return err
		}
		t.addOpening(m.encodeOpening(t.prompt.Tokens, o))
	case r.Shape.Calls == wire.CallsRequired && (m.abilities.ExactTokens || !m.readsVariable("tool_choice")):
		// A policy behind a chat API does not come here if it takes tool_choice, because it gets that field instead.
		e, err := m.callOpening(t, history)
		if err != nil {
			return wire.Refuse("tool_choice", "cannot force a call, because %v: send auto", err)
		}
		t.addOpening(e)
	}
	return nil
}

// callOpening returns the beginning that all allowed calls have in common, as the template writes them.
func (m *Model) callOpening(t *turn, history []rollout.Message) (encodedOpening, error) {
	r := t.shaping
	if !m.canOpen() || r.variant.Template == nil {
		return encodedOpening{}, errors.New("the policy cannot continue a reply")
	}
	names := r.allowedTools()
	for _, name := range names {
		if strings.ContainsAny(name, "<>[]\"\\\n") || m.hasControlToken(name) {
			return encodedOpening{}, errors.New("the name of a tool has a bracket, a quote or a line break")
		}
	}
	// The template writes a call with arguments and one without, so that their common beginning ends where the model
	// has its first choice.
	var o opening
	for _, arguments := range []string{`{}`, `{"a": 1}`} {
		call := rollout.ToolCall{ID: "call_0", Name: someTool, Arguments: []byte(arguments)}
		drop, text, err := m.writeReply(r, history, rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}})
		if err != nil {
			return encodedOpening{}, err
		}
		o.drop = drop
		for _, name := range names {
			o.texts = append(o.texts, strings.ReplaceAll(text, someTool, name))
		}
	}
	// The common beginning is found in the token ids and not in the texts, because a model has never seen "=" alone
	// where "=get" is one token.
	e := m.encodeOpening(t.prompt.Tokens, o)
	if !m.forcesCall(e, names) {
		// The first token of a call can hold a part of the tool's name, as "[get" does. Then the calls share no token,
		// and their common text is taken.
		o.texts = []string{strings.ToValidUTF8(string(commonStart(o.texts, func(s string) []byte { return []byte(s) })), "")}
		e = m.encodeOpening(t.prompt.Tokens, o)
	}
	if !m.forcesCall(e, names) {
		return e, errors.New("the calls of this chat template have no beginning that would force one")
	}
	return e, nil
}

// forcesCall reports whether an opening commits the model to a tool call. It must have more than reasoning, and the
// tool's name if only one tool is allowed.
func (m *Model) forcesCall(e encodedOpening, names []string) bool {
	text, _ := m.abilities.Decode(e.prompt.From(e.start))
	if closing := m.reasoning().Close; closing != "" && strings.Contains(text, closing) {
		_, text, _ = strings.Cut(text, closing)
	}
	return strings.Trim(text, blanks) != "" && (len(names) > 1 || strings.Contains(text, names[0]))
}

// writeReply returns the text with which the chat template writes a reply to a history. drop is the end of the prompt
// that this text replaces.
func (m *Model) writeReply(r *shaping, history []rollout.Message, reply rollout.Message) (drop, text string, err error) {
	tools := r.shownTools()
	conversation := append(slices.Clone(history), reply)
	for i := range conversation {
		conversation[i].Sampled = nil // Sample works with text
	}
	w, err := r.variant.Template.Sample(conversation, tools)
	if err != nil {
		return "", "", err
	}
	next := rollout.User("?")
	if len(reply.ToolCalls) > 0 {
		if !m.readsCall(w) {
			return "", "", errors.New("the chat template does not write calls as the parser reads them")
		}
		next = rollout.ToolResult(reply.ToolCalls[0], "?")
	}
	drop, text = m.behindPrompt(w)

	// The template of Qwen3 gives the last reply an empty block of reasoning, and drops it when a message follows.
	// With that block, the next request would start a new row. A prefill keeps a block that the prompt has begun,
	// as continue_final_message of transformers 5.19.0 does.
	head := strings.TrimSuffix(w.Prompt, drop)
	whole := head + text
	at := strings.LastIndex(whole, m.reasoning().Open)
	short, hasBlock := m.cutEmptyReasoning(whole[max(0, at):])
	thinks := parser.Thinks(m.reader, w.Prompt)
	if !hasBlock || thinks && len(reply.ToolCalls) == 0 || !thinks && at < len(head) {
		return drop, text, nil
	}
	later, err := r.variant.Template.Sample(append(conversation, next, rollout.Assistant("?")), tools)
	if err == nil && strings.HasPrefix(later.Prompt, whole[:at]+short) {
		same := min(at, len(head))
		return w.Prompt[same:], whole[same:at] + short, nil
	}
	return drop, text, nil
}

// behindPrompt returns the text of a reply that the chat template wrote, in the form in which it must follow the
// prompt. drop is the end of the prompt that this text replaces.
func (m *Model) behindPrompt(w policy.Written) (drop, text string) {
	// If the reasoning stayed open, the model and the parser would take the opening for a thought.
	thinks := parser.Thinks(m.reader, w.Prompt)
	closing := m.reasoning().Close
	switch promptTags, headerEnd := m.findHeaderEnd(w); {
	case thinks && headerEnd >= 0:
		// In a finished conversation, the template of DeepSeek-R1 writes no "<think>" at this place, and the template
		// of GLM-4.7 writes only "</think>".
		return promptTags, (w.Lead + w.Text)[headerEnd:]
	case thinks && !strings.Contains(w.Text, closing):
		return "", "\n" + closing + "\n\n" + w.Text
	case headerEnd > len(w.Lead):
		// The text begins with the last word of the header, which the prompt has already.
		return "", w.Text[headerEnd-len(w.Lead):]
	}
	return "", w.Text
}

// readsCall reports whether the parser finds the one call in a reply that the template has written.
func (m *Model) readsCall(w policy.Written) bool {
	reply := parser.Finished(w.Text, w.End)
	reply.Tools = []rollout.ToolSchema{{Name: someTool, Parameters: []byte(`{"type": "object"}`)}}
	closing := m.reasoning().Close
	reply.Thinking = closing != "" && strings.Contains(w.Text, closing)
	calls := m.reader.Parse(reply).Message.ToolCalls
	return len(calls) == 1 && calls[0].Name == someTool
}

// findHeaderEnd compares a prompt with the finished conversation, in which the chat template has written the reply. It
// returns the reasoning tags at the end of the prompt, and where the text before those tags ends in the finished
// conversation. The position is -1 if that text is not found.
func (m *Model) findHeaderEnd(w policy.Written) (promptTags string, headerEnd int) {
	tags := m.reasoning()
	header := strings.TrimRight(w.Prompt, blanks)
	for _, tag := range []string{tags.Close, tags.Open} {
		header = strings.TrimRight(strings.TrimSuffix(header, tag), blanks)
	}
	// Only the place where the reply begins is searched, so that the header of an earlier reply is not found.
	const enough = 16
	finished := w.Lead + w.Text
	from := max(0, len(w.Lead)-len(tags.Open)-len(tags.Close)-2*enough)
	to := min(len(finished), len(w.Lead)+8*enough) // a header without blanks or added tokens is all in Text
	last := header[max(0, len(header)-enough):]
	at := strings.LastIndex(finished[from:to], last)
	if w.Lead == "" || at < 0 {
		return "", -1
	}
	return w.Prompt[len(header):], from + at + len(last)
}

// cutEmptyReasoning returns a text without the empty block of reasoning at its start, if it has one.
func (m *Model) cutEmptyReasoning(text string) (rest string, found bool) {
	tags := m.reasoning()
	rest, opens := strings.CutPrefix(strings.TrimLeft(text, blanks), tags.Open)
	rest, closes := strings.CutPrefix(strings.TrimLeft(rest, blanks), tags.Close)
	if tags.Close == "" || !opens || !closes {
		return text, false
	}
	return strings.TrimLeft(rest, blanks), true
}

// canOpen reports whether the policy can continue a reply whose beginning stands in the prompt.
func (m *Model) canOpen() bool { return m.abilities.ExactTokens && m.abilities.Encode != nil }

// encodedOpening is a prompt with the opening of its reply, which begins at the id start.
type encodedOpening struct {
	prompt rollout.Tokens
	start  int
	// changesHeader says that the tokens before the opening differ from the prompt that the chat template writes for an
	// ordinary reply.
	changesHeader bool
}

// addOpening makes a prompt with an opening the prompt of the turn.
func (t *turn) addOpening(e encodedOpening) {
	t.prompt.Tokens = e.prompt
	t.prompt.Prefill = e.prompt.Len() - e.start
	t.changesHeader = e.changesHeader
}

// encodeOpening returns the token ids of a prompt with the opening of its reply appended.
func (m *Model) encodeOpening(prompt rollout.Tokens, o opening) encodedOpening {
	from := max(0, prompt.Len()-parser.PromptTail)
	tail, ends := m.abilities.Decode(prompt.From(from))
	tail = strings.TrimSuffix(tail, o.drop)
	// The last blanks of the prompt are encoded with the opening: Qwen has one id for "<think>\n" + "\n".
	kept := sort.SearchInts(ends, len(strings.TrimRight(tail, blanks))+1)
	keptText := tail[:endOfFirst(ends, kept)]
	lastID := keptText[endOfFirst(ends, max(0, kept-1)):]
	again := tail[len(keptText):]
	added := commonStart(o.texts, func(text string) []rollout.TokenID { return m.encodeAfter(lastID, again+text) })

	addedText, addedEnds := m.abilities.Decode(added)
	headerEnd := len(again)
	// GLM-4.7 begins a reply without reasoning with "</think>" alone. The parser would take that for text.
	if closing := m.reasoning().Close; strings.HasPrefix(strings.TrimLeft(addedText, blanks), closing) && !parser.Thinks(m.reader, tail) {
		headerEnd = max(headerEnd, strings.Index(addedText, closing)+len(closing))
	}
	inHeader := sort.SearchInts(addedEnds, headerEnd+1)
	e := encodedOpening{prompt: prompt.Truncate(from + kept).Append(added...), start: from + kept + inHeader}
	e.changesHeader = e.start != prompt.Len() || !e.prompt.HasPrefix(prompt)
	return e
}

// commonStart splits each text into elements, such as tokens or bytes, and returns the elements that all texts begin
// with.
func commonStart[E comparable](texts []string, split func(string) []E) []E {
	common := split(texts[0])
	for _, text := range texts[1:] {
		other := split(text)
		n := 0
		for n < min(len(common), len(other)) && common[n] == other[n] {
			n++
		}
		common = common[:n]
	}
	return common
}

// replyStart returns the position among the turn's token ids at which its reply begins. A prefill or the beginning of a
// forced call counts as a part of the reply.
func (t *turn) replyStart() int { return t.prompt.Tokens.Len() - t.prompt.Prefill }
