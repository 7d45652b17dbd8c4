package gateway

import (
	"slices"
	"sort"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/rollout"
)

// canonical returns the messages of a request in the form in which they are compared and rendered. System messages get
// the first version of their volatile parts, and move to where the chat template takes them.
func (f *forest) canonical(messages []wire.Message) []wire.Message {
	if !f.model.volatile.IsZero() {
		messages = slices.Clone(messages)
		for i, m := range messages {
			// Another version of the text would move the pictures in it.
			if m.Role == rollout.RoleSystem && m.Pictures == nil {
				messages[i].Content = f.firstVersionOf(m.Content)
			}
		}
	}
	return f.model.fitSystemMessages(messages)
}

// firstVersionOf returns the first system message of the session that differs from text only in its volatile
// parts. If "It is 10:05" replaced "It is 10:04" in the prompt, each minute would start a new row.
func (f *forest) firstVersionOf(text string) string {
	key := f.model.volatile.Mask(text, "\x00")
	if f.firstSystemText[key] == "" {
		f.firstSystemText[key] = text
	}
	return f.firstSystemText[key]
}

// fitSystemMessages moves system messages to where the chat template takes them. Claude Code 2.1.349 sends
// reminders as system messages in the middle of a history.
func (m *Model) fitSystemMessages(messages []wire.Message) []wire.Message {
	if !m.systemOnlyAtStart {
		return messages
	}
	// OneSystem keeps the assistant messages and their order, so each gets its id back by its position.
	var replyIDs []string
	for _, message := range messages {
		if message.Role == rollout.RoleAssistant {
			replyIDs = append(replyIDs, message.ReplyID)
		}
	}
	out := make([]wire.Message, 0, len(messages))
	for _, joined := range wire.OneSystem(withoutReplyIDs(messages)) {
		message := wire.Message{Message: joined}
		if joined.Role == rollout.RoleAssistant {
			message.ReplyID = replyIDs[0]
			replyIDs = replyIDs[1:]
		}
		out = append(out, message)
	}
	return out
}

func withoutReplyIDs(messages []wire.Message) []rollout.Message {
	out := make([]rollout.Message, len(messages))
	for i := range messages {
		out[i] = messages[i].Message
	}
	return out
}

// render sets the prompt of a turn of a chat API. It returns an error if the chat template refuses the messages, or if
// the prompt leaves no room for a reply.
func (m *Model) render(t *turn) error {
	window := m.abilities.Window
	history, covered := t.promptHistory()
	if tokens, over := m.oversized(t.withPrefill(history[covered:]), nil); over {
		return wire.TooLong(tokens, window)
	}
	if err := m.renderHistory(t, history, covered); err != nil {
		return err
	}
	return m.checkRoom(t)
}

// renderUnfolded sets the prompt that a turn has if the context manager changes nothing. That may be too long, unless
// there is no turn that a fold could replace.
func (m *Model) renderUnfolded(t *turn) error {
	history, covered := t.promptHistory()
	if !t.canBeFolded() {
		if tokens, over := m.oversized(t.withPrefill(history[covered:]), nil); over {
			return wire.TooLong(tokens, m.abilities.Window)
		}
	}
	return m.renderHistory(t, history, covered)
}

// checkRoom returns an error if the prompt of a turn fills the context length. Without exact tokens, the gateway's count
// can differ from the server's, so the server decides.
func (m *Model) checkRoom(t *turn) error {
	window := m.abilities.Window
	if m.abilities.ExactTokens && window > 0 && t.prompt.Tokens.Len() >= window {
		return wire.TooLong(t.prompt.Tokens.Len()+1, window)
	}
	return nil
}

// countAsText returns the length of the messages of a request, rendered as a new conversation.
func (m *Model) countAsText(req *wire.Request) (tokens int, err error) {
	t := &turn{lastMessage: &node{}}
	t.shaping, err = m.shape(req)
	if err != nil {
		return 0, err
	}
	for _, message := range m.fitSystemMessages(req.Messages) {
		t.lastMessage = t.lastMessage.newChild(message, message.Message)
	}
	history, _ := t.promptHistory()
	if estimate, over := m.oversized(t.withPrefill(history), req.Tools); over {
		return estimate, nil
	}
	err = m.renderHistory(t, history, 0)
	return t.prompt.Tokens.Len(), err
}

// withPrefill returns messages with the prefill of t as one more, so that it counts when their size is estimated.
func (t *turn) withPrefill(messages []rollout.Message) []rollout.Message {
	if prefill := &t.shaping.prefill; t.shaping.hasPrefill() {
		return append(slices.Clip(messages), rollout.User(prefill.Reasoning+prefill.Content))
	}
	return messages
}

// promptHistory returns the messages that a turn's prompt shows. covered says how many of them the token ids of the
// anchor hold already.
func (t *turn) promptHistory() (history []rollout.Message, covered int) {
	end := t.promptEnd()
	history = end.modelHistory.AppendTo(nil)
	for n := end; n != nil; n = n.parent {
		// Sampled ids fit only behind the header that they were sampled behind. A reply with enable_thinking: false
		// has no "</think>", so it must not be put behind "<think>".
		if source := n.source; source != nil && (!source.canBeContinuedBy(t) || source.changesHeader) {
			history[n.depth()-1].Sampled = nil
		}
	}
	if anchor := end.anchor; anchor != nil {
		covered = anchor.depth()
	}
	return t.addFormatNotes(history, covered)
}

// canBeContinuedBy reports whether the prompt of a later turn can be this turn's token ids with the new messages
// appended. It cannot if the later turn has other template variables or shows other tools, because a template may write
// them into its first line.
func (t *turn) canBeContinuedBy(later *turn) bool {
	return t.shaping.style == later.shaping.style && !t.idsDiffer
}

// renderHistory sets the prompt of t, with the opening of its reply.
func (m *Model) renderHistory(t *turn, history []rollout.Message, covered int) (err error) {
	if t.continuesReply() {
		return m.continueReply(t)
	}
	t.prompt, err = m.continuePrompt(t, history, covered)
	if err != nil {
		return err
	}
	return m.addReplyOpening(t, history)
}

// continuePrompt appends the messages behind the anchor of t to its ids. Without an anchor, it renders the whole history.
func (m *Model) continuePrompt(t *turn, history []rollout.Message, covered int) (policy.Prompt, error) {
	template, tools := t.shaping.variant, t.shaping.shownTools()
	anchor := t.promptEnd().anchor
	if anchor == nil || template.Continue == nil {
		return template.Prepare(history, tools)
	}
	if !anchor.source.canBeContinuedBy(t) {
		prompt, err := template.Prepare(history, tools)
		return m.withSampledIDs(prompt, anchor.ids), err
	}
	// Rendering the text again could give other ids than the model sampled, and so a new row for each turn.
	last := &rollout.Turn{Context: anchor.ids, PrefixLen: anchor.source.Turn.PrefixLen, Covers: covered}
	prompt, err := template.Continue(last, history, tools)
	if prompt.Rewrote && anchor.source.changesHeader {
		prompt = m.withSampledIDs(prompt, anchor.ids)
	}
	return prompt, err
}

// withSampledIDs replaces the beginning of a prompt that was rendered from text by the token ids of an earlier turn, if
// both have the same text. So the prompt keeps the ids that the model sampled.
func (m *Model) withSampledIDs(prompt policy.Prompt, earlier rollout.Tokens) policy.Prompt {
	if !m.abilities.ExactTokens || prompt.Tokens.HasPrefix(earlier) {
		return prompt
	}
	earlierText, _ := m.abilities.Decode(earlier.Slice())
	text, ends := m.abilities.Decode(prompt.Tokens.Slice())
	n := sort.SearchInts(ends, len(earlierText)+1)
	if text[:endOfFirst(ends, n)] == earlierText {
		prompt.Tokens = earlier.AppendFrom(prompt.Tokens, n)
	}
	return prompt
}

// bytesPerToken estimates the number of tokens in a text that is too long to be tokenized.
const bytesPerToken = 4

// oversized reports whether the text of messages is far longer than the context length. It tokenizes only the
// beginning, so tokens is an estimate. That estimate is always above the context length.
func (m *Model) oversized(messages []rollout.Message, tools []rollout.ToolSchema) (tokens int, over bool) {
	over = content.ExceedsTokens(messages, m.abilities.Window, func(beginning []rollout.Message) int {
		var text []byte
		for _, message := range beginning {
			text = append(text, message.Content...)
		}
		prompt, _ := m.policy.Prepare([]rollout.Message{rollout.User(string(text))}, tools) // the whole prompt reports the error
		return prompt.Tokens.Len()
	})
	return max(estimateTokens(messages), m.abilities.Window+1), over
}

// estimateTokens returns a length for messages that are not tokenized.
func estimateTokens(messages []rollout.Message) (tokens int) {
	for _, message := range messages {
		tokens += len(message.Content) / bytesPerToken
	}
	return tokens
}
