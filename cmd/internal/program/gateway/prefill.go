package gateway

import (
	"slices"
	"sort"
	"strings"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/parser"
	"focus/rollout"
)

// A prefill is a beginning of the reply that the program writes itself. The program gets only the text that follows it.
// The forest and the rewards have the prefill and that text as one message.

const controlTokenInPrefill = "has the text of a control token: remove it from the last message"

func (r *shaping) hasPrefill() bool { return r.prefill.Content != "" || r.prefill.Reasoning != "" }

// prefillOpening returns the prefill of t, with what the template writes before the text of a reply.
func (m *Model) prefillOpening(t *turn, history []rollout.Message) (opening, error) {
	r := t.shaping
	text := r.prefill.Content
	if !m.canOpen() {
		return opening{}, wire.Refuse("prefill", "is the last message of the request, and a chat API cannot continue it: use a policy with token ids, such as vllm")
	}
	if m.hasControlToken(r.prefill.Reasoning + "\n" + text) {
		return opening{}, wire.Refuse("prefill", controlTokenInPrefill)
	}
	tags := m.reasoning()
	tail, _ := m.abilities.Decode(t.prompt.Tokens.From(max(0, t.prompt.Tokens.Len()-parser.PromptTail)))
	thinks := parser.Thinks(m.reader, tail)
	switch {
	case tags.Open != "" && strings.HasPrefix(strings.TrimLeft(text, blanks), tags.Open):
		// The program begins the reasoning itself, so the prompt's own tags would come twice.
		promptTags := tail[max(0, strings.LastIndex(tail, tags.Open)):]
		if rest, isBlock := m.cutEmptyReasoning(promptTags); thinks || isBlock && rest == "" {
			return opening{drop: promptTags, texts: []string{text}}, nil
		}
		return opening{texts: []string{text}}, nil
	case thinks && strings.Contains(text, tags.Close), r.variant.Template == nil:
		return opening{texts: []string{text}}, nil
	}
	reply := rollout.Assistant(someText)
	reply.Reasoning = r.prefill.Reasoning
	drop, written, err := m.writeReply(r, history, reply)
	if err != nil {
		return opening{}, err
	}
	at := strings.LastIndex(written, someText)
	if at < 0 {
		return opening{}, wire.Refuse("prefill", "has no place in this chat template, which does not write the text of a last reply: leave the last message out")
	}
	return opening{drop: drop, texts: []string{written[:at] + text}}, nil
}

// linkPrefill makes an earlier reply the anchor of t if the prefill begins with it. A program does that to get the
// rest of a reply that was cut, or to put the result of a search behind a stop string. It returns the turn of
// that reply or nil, and changes only t.
func (m *Model) linkPrefill(t *turn) *turn {
	if !t.shaping.hasPrefill() {
		return nil
	}
	prefill := &t.shaping.prefill
	var best *turn
	longest := 0
	for _, earlier := range t.lastMessage.turns {
		// The same prefill again asks for another reply, and continues none.
		if !earlier.hasReply() || earlier.req.Agent != t.req.Agent || earlier.shaping.prefill.Content == prefill.Content {
			continue
		}
		reply := strings.Trim(earlier.replyNode.message.Content, blanks)
		begins := reply != "" && !earlier.hasCalls() && strings.HasPrefix(strings.TrimLeft(prefill.Content, blanks), reply)
		if begins && len(reply) >= longest {
			best = earlier
			longest = len(reply)
		}
	}
	if best == nil {
		return nil
	}
	t.predecessor = best
	t.outcome = outcomeChanged
	sameShape := best.shaping.style == t.shaping.style && best.shaping.instruction == t.shaping.instruction
	if _, _, found := m.findText(best); found && sameShape && m.canOpen() && !m.reasoningChanged(best.replyNode, prefill) {
		t.anchor = best
		t.outcome = outcomeExtended
		prefill.Reasoning = best.replyNode.message.Reasoning
	}
	return best
}

// continuesReply reports whether the prefill of t begins with the reply of its anchor.
func (t *turn) continuesReply() bool { return t.anchor != nil && t.anchor.lastMessage == t.lastMessage }

// findText finds the text of a turn's reply in its decoded tokens. It returns what stands before the text, such as
// reasoning, and the text without its outer blanks.
func (m *Model) findText(t *turn) (before, text string, found bool) {
	written, _ := m.textOf(t.Turn, t.replyStart())
	written = t.beforeStop(written, t.Stop)
	text = strings.Trim(t.replyNode.message.Content, blanks)
	at := strings.LastIndex(written, text)
	return written[:max(0, at)], text, at >= 0
}

// continueReply sets the prompt of a turn whose prefill begins with an earlier reply. The prompt keeps the token ids of
// that reply as far as they fit the prefill, and then has the rest of the prefill.
func (m *Model) continueReply(t *turn) error {
	earlier := t.anchor
	before, text, _ := m.findText(earlier)
	prefill := strings.TrimLeft(t.shaping.prefill.Content, blanks)
	if m.hasControlToken(prefill[len(text):]) {
		return wire.Refuse("prefill", controlTokenInPrefill)
	}
	want := before + prefill
	start := earlier.replyStart()
	written, ends := m.textOf(earlier.Turn, start)
	kept := sort.Search(len(ends), func(i int) bool { return !strings.HasPrefix(want, written[:ends[i]]) })
	keptText := written[:endOfFirst(ends, kept)]
	added := m.encodeAfter(keptText[endOfFirst(ends, max(0, kept-1)):], want[len(keptText):])

	t.prompt.Covers = t.promptEnd().depth()
	t.addOpening(encodedOpening{earlier.Turn.Context.Truncate(start + kept).Append(added...), start, earlier.changesHeader})
	return nil
}

// joinPrefills joins consecutive assistant messages into one, if they are a prefill of this session and the reply that
// followed it.
func (f *forest) joinPrefills(messages []wire.Message) []wire.Message {
	if !slices.ContainsFunc(f.turns, func(t *turn) bool { return t.shaping.hasPrefill() }) {
		return messages
	}
	joined := make([]wire.Message, 0, len(messages))
	for len(messages) > 0 {
		parts := 0
		if beginsWithTwoReplies(messages) {
			for _, t := range f.turns {
				parts = max(parts, t.shaping.partsOfPrefill(messages))
			}
		}
		joined = append(joined, wire.JoinParts(messages[:parts+1]))
		messages = messages[parts+1:]
	}
	return joined
}

func beginsWithTwoReplies(messages []wire.Message) bool {
	return len(messages) > 1 && messages[0].Role == rollout.RoleAssistant && messages[1].Role == rollout.RoleAssistant
}

// partsOfPrefill returns how many of the first messages together equal the request's prefill. It returns 0 if they do
// not, or if no assistant message follows them.
func (r *shaping) partsOfPrefill(messages []wire.Message) (parts int) {
	rest := r.prefill.Content
	if !r.hasPrefill() || rest != "" && messages[0].Content == "" {
		return 0
	}
	for i := 0; beginsWithTwoReplies(messages[i:]) && len(messages[i].ToolCalls) == 0; i++ {
		var fits bool
		rest, fits = strings.CutPrefix(rest, messages[i].Content)
		if !fits {
			break
		}
		if rest == "" {
			parts = i + 1
		}
	}
	return parts
}

// sendContinuation removes the prefill from the reply that the program gets. It returns the prefill and the reply as
// one message, for the forest.
func (m *Model) sendContinuation(t *turn) wire.Message {
	prefill := &t.shaping.prefill
	t.reply.Text = m.continuation(t, t.Taken)
	t.reply.Reasoning = ""
	joined := t.req.Sent(t.reply)
	joined.Content = prefill.Content + joined.Content
	joined.Reasoning = prefill.Reasoning
	return joined
}

// continuation returns the text of a reply that follows the prefill of t.
func (m *Model) continuation(t *turn, taken *agent.Taken) string {
	prefill := strings.TrimLeft(t.shaping.prefill.Content, blanks)
	content := strings.TrimLeft(taken.AsSampled, blanks)
	if rest, found := strings.CutPrefix(content, prefill); found {
		return rest
	}
	if len(taken.Message.ToolCalls) > 0 {
		// The prefill has opened the call, or ends with the blanks before it.
		if strings.HasPrefix(prefill, content) {
			return ""
		}
		return taken.AsSampled
	}
	// The prefill has opened the reasoning. The program joins it with what it gets, so it gets the tags too.
	text, _ := m.textOf(taken.Turn, taken.Turn.PrefixLen)
	return t.beforeStop(text, taken.Stop)
}
