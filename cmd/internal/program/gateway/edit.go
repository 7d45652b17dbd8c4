package gateway

import (
	"slices"
	"strings"
	"unicode"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

// editedNode returns the node for a turn's reply that the program has sent back with more text or with fewer tool
// calls. Such a node keeps the sampled token ids that still fit. The result is nil after any other edit.
func (m *Model) editedNode(t *turn, returned wire.Message) *node {
	returned = *withoutThinkText(&t.replyNode.message, &returned)
	if m.reasoningChanged(t.replyNode, &returned) {
		return nil
	}
	sent := &t.replyNode.message
	sentText := strings.TrimSpace(sent.Content)
	addedText, begins := strings.CutPrefix(strings.TrimSpace(returned.Content), sentText)
	if !begins {
		return nil
	}
	if addedText == "" {
		return m.partialNode(t, returned)
	}
	// The tokens of the added text can only be appended to the reply. Behind a tool call, also a malformed one, they
	// would be in the wrong place.
	newText, ok := m.afterStop(t, addedText)
	if !ok || len(returned.ToolCalls) > 0 || len(sent.ToolCalls) > 0 || t.Status != rollout.ParseNone && newText != "" {
		return nil
	}
	// Any text begins with an empty reply, so that proves no edit. The exception is a reply that is empty because it
	// began with a stop string.
	if sentText == "" && t.Stop == "" {
		return nil
	}
	ids, ok := m.extendedIDs(t, newText)
	if !ok {
		return nil
	}
	forModel := t.Message
	forModel.Content = strings.TrimRightFunc(forModel.Content, unicode.IsSpace) + addedText
	return newEditedNode(t, returned, forModel, outcomeExtended, ids)
}

// partialNode returns the node for a reply of t that came back with only its first calls, or nil. For example,
// Claude Code 2.1.349 and Codex 0.177.3 go on with the calls that have arrived when a stream breaks.
func (m *Model) partialNode(t *turn, returned wire.Message) *node {
	sentCalls := t.replyNode.message.ToolCalls
	kept := len(returned.ToolCalls)
	if kept >= len(sentCalls) || !slices.EqualFunc(sentCalls[:kept], returned.ToolCalls, sameCall) {
		return nil
	}
	ids, ok := m.shortenedIDs(t, kept)
	if !ok {
		return nil
	}
	forModel := t.Message
	forModel.ToolCalls = forModel.ToolCalls[:kept]
	return newEditedNode(t, returned, forModel, outcomePartial, ids)
}

// newEditedNode returns the node that stands for the edited reply of a turn. Later prompts continue the given token
// ids.
func newEditedNode(t *turn, returned wire.Message, forModel rollout.Message, edit outcome, ids rollout.Tokens) *node {
	n := t.lastMessage.newChild(returned, forModel)
	n.source = t
	n.outcome = edit
	n.makeAnchor(ids)
	return n
}

// extendedIDs returns the token ids of a turn's prompt and reply, with addedText appended. If the turn has text between
// its last token and its stop string, that text is appended first. The result is false if the texts cannot be encoded
// safely, or if the reply has no tokens and nothing is added.
func (m *Model) extendedIDs(t *turn, addedText string) (rollout.Tokens, bool) {
	ids := t.Turn.Context
	reply := t.Turn.Sampled()
	if t.Rest == "" && addedText == "" {
		return ids, len(reply) > 0
	}
	if m.abilities.Encode == nil || !m.abilities.ExactTokens {
		return ids, false
	}
	// The text belongs before the id that ends the reply, such as <|im_end|>.
	if n := len(reply); n > 0 && reply[n-1] == t.Turn.Matched {
		ids = ids.Truncate(ids.Len() - 1)
		reply = reply[:n-1]
	}
	// addedText begins with the last blanks of the reply, unless the program has stripped them. They must not be doubled.
	replyText, _ := m.abilities.Decode(reply)
	replyText += t.Rest
	lastBlanks := replyText[len(strings.TrimRight(replyText, blanks)):]
	added, ok := m.encodePlainText(t.Rest + strings.TrimPrefix(addedText, lastBlanks))
	if !ok {
		return ids, false
	}
	return ids.Append(added...), true
}

// encodePlainText returns the token ids of a text that the program wrote. It returns false if the model would read them
// as anything but plain text, such as a special token.
func (m *Model) encodePlainText(text string) ([]rollout.TokenID, bool) {
	ids := m.abilities.Encode(text)
	decoded, ends := m.abilities.Decode(ids)
	if decoded != text || m.abilities.Text != nil && m.abilities.Text(ids) != text {
		return nil, false
	}
	// A single id such as <tool_call> or [INST] would look as if the model had written that marker.
	start := 0
	for _, end := range ends {
		if looksLikeMarker(text[start:end]) {
			return nil, false
		}
		start = end
	}
	return ids, true
}

// looksLikeMarker reports whether the text of one token stands between brackets, as <tool_call> and [INST] do.
func looksLikeMarker(token string) bool {
	return len(token) > 2 && strings.ContainsAny(token[:1], "<[") && strings.ContainsAny(token[len(token)-1:], ">]")
}

// shortenedIDs returns the token ids of a turn's prompt and reply up to the end of its first tool calls, of which it
// keeps so many. It returns false unless the parser reads these ids as a whole reply with just those calls.
func (m *Model) shortenedIDs(t *turn, kept int) (rollout.Tokens, bool) {
	// The parser's attempts say where each call ends. They match the calls one to one only if no attempt was malformed.
	if m.parser == nil || !m.abilities.ExactTokens || len(t.Attempts) != len(t.Message.ToolCalls) || t.Turn.Matched < 0 {
		return rollout.Tokens{}, false
	}
	end := t.Attempts[0].Span.Start
	if kept > 0 {
		end = t.Attempts[kept-1].Span.End
	}
	// Some formats close their list of calls with a marker, so a reply that is cut behind a call is malformed.
	parsed := m.reader.Parse(m.truncatedReply(t, t.Turn, end))
	sameText := strings.TrimSpace(parsed.Message.Content) == strings.TrimSpace(t.Message.Content)
	ok := end > 0 && parsed.Action.Kind() != rollout.ActionInvalid && sameText &&
		slices.EqualFunc(parsed.Message.ToolCalls, t.Message.ToolCalls[:kept], sameCall)
	return t.Turn.Context.Truncate(t.Turn.PrefixLen + end), ok
}
