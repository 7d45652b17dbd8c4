package gateway

import (
	"slices"
	"strings"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// This file serves the Completions API, whose prompts have no chat template. A prompt is split at the earlier replies
// of the session that it holds, so it is a history like any other: a user message, a reply, and a user message with
// what the program has appended. Joined, the messages are the prompt. Defaults follow
// vllm/entrypoints/openai/completion/protocol.py of vLLM 0.32.0.

// noParser is the parser for Completions. It finds neither reasoning nor tool calls, so a stop string counts
// everywhere. [Model.readPlain] gives the text of the reply.
type noParser struct{}

func (noParser) Abilities() parser.Abilities {
	return parser.Abilities{Kinds: []rollout.ActionKind{rollout.ActionText}}
}

func (noParser) Parse(r parser.Reply) parser.Parsed {
	message := rollout.Message{Role: rollout.RoleAssistant, Sampled: r.Tokens}
	return parser.Parsed{Message: message, Action: rollout.Text{}, Status: rollout.ParseNone}
}

// isPlain reports whether the turn answers a request of the Completions API, which has no chat template.
func (t *turn) isPlain() bool { return t.req.API == wire.Completions }

// checkPlain refuses a request of Completions that the policy cannot answer exactly.
func (m *Model) checkPlain(req *wire.Request) error {
	if req.API != wire.Completions {
		return nil
	}
	if can := &m.abilities; !can.ExactTokens || can.EncodePrompt == nil || can.Bytes == nil {
		return wire.Refuse("/v1/completions", "needs a policy that takes token ids, such as vllm or sglang: use Chat Completions")
	}
	for _, prompt := range req.Prompts {
		for _, id := range prompt.IDs {
			// The server would refuse the request, and that would look like a failure of the policy.
			if len(m.abilities.Bytes(id)) == 0 {
				return wire.Refuse("prompt", "has the id %d, which the policy's tokenizer lacks: send text, or use that tokenizer", id)
			}
		}
	}
	return nil
}

// splitPrompt returns a prompt as messages. It finds the longest chain of earlier prompts and replies that it begins with.
func (f *forest) splitPrompt(prompt wire.Prompt) []wire.Message {
	text := prompt.Text
	if prompt.IDs != nil {
		text, _ = f.model.abilities.Decode(prompt.IDs)
	}
	last, appended := &f.plainRoot, text
	var walk func(n *node, rest string)
	walk = func(n *node, rest string) {
		if len(rest) < len(appended) || len(rest) == len(appended) && n.depth() > last.depth() {
			last, appended = n, rest
		}
		for _, asked := range n.children {
			behindPrompt, begins := strings.CutPrefix(rest, asked.message.Content)
			if !begins {
				continue
			}
			for _, reply := range asked.children {
				if behindReply, ok := reply.source.cutReply(behindPrompt); ok {
					walk(reply, behindReply)
				}
			}
		}
	}
	walk(last, text)

	messages := []wire.Message{{Message: rollout.User(strings.Clone(appended))}}
	for n := last; n.parent != nil; n = n.parent {
		// The messages carry no reply id. If two choices have the same text, [path.rank] picks one.
		messages = append(messages, wire.Message{Message: n.message.Message})
	}
	slices.Reverse(messages)
	return messages
}

// cutReply returns a text without the reply of t at its beginning, and reports whether it begins with it.
func (t *turn) cutReply(text string) (string, bool) {
	reply := t.replyNode.message.Content
	// Any text begins with an empty reply, also the same prompt when it is sent again. So an empty reply counts only if
	// the text goes on with the stop string or end token of that reply.
	if reply == "" {
		return text, t.plainEnd != "" && strings.HasPrefix(text, t.plainEnd)
	}
	return strings.CutPrefix(text, reply)
}

// renderPlain returns the token ids of the first prompt of a Completions request. The history of that prompt ends at
// the node n.
func (m *Model) renderPlain(n *node, req *wire.Request) (policy.Prompt, error) {
	window := m.abilities.Window
	if tokens, over := m.oversized([]rollout.Message{n.message.Message}, nil); over {
		return policy.Prompt{}, wire.TooLong(tokens, window)
	}
	ids, err := m.plainIDs(n, req)
	if err != nil {
		return policy.Prompt{}, wire.Refuse("prompt", "cannot be tokenized: %v: send token ids", err)
	}
	if m.hasPictureID(ids.Slice()) {
		return policy.Prompt{}, wire.Refuse("prompt", "has a token that the model keeps for images, and Completions takes none: use Chat Completions")
	}
	if window > 0 && ids.Len() >= window {
		return policy.Prompt{}, wire.TooLong(ids.Len()+1, window)
	}
	return policy.Prompt{Tokens: ids, Covers: n.depth()}, nil
}

// plainIDs encodes the first prompt of a Completions request. If the prompt continues an earlier reply, it keeps the
// sampled ids of that reply.
func (m *Model) plainIDs(n *node, req *wire.Request) (rollout.Tokens, error) {
	given := req.Prompts[0]
	// Ids are sent as they are. They continue a row only if they begin with all of its ids.
	if given.IDs != nil {
		return rollout.NewTokens(given.IDs...), nil
	}
	if n.anchor != nil {
		ids, appended := n.anchor.source.continuedBy(n.message.Content)
		if added, ok := m.encodeAppended(appended); ok {
			return ids.Append(added...), nil
		}
	}
	if req.NoBOS {
		return rollout.NewTokens(m.abilities.Encode(given.Text)...), nil
	}
	ids, err := m.abilities.EncodePrompt(given.Text)
	return rollout.NewTokens(ids...), err
}

// continuedBy returns the token ids of a Completions turn that a later prompt keeps, if the program has appended a text
// to the reply. It also returns the part of that text which these ids do not hold yet.
func (t *turn) continuedBy(appended string) (rollout.Tokens, string) {
	ids, end := t.Turn.Context, t.plainEnd
	if rest, ok := strings.CutPrefix(appended, end); ok {
		return ids, rest
	}
	// The model has ended its text, and the program goes on without that token. Behind <|endoftext|> the model
	// would begin another document, so the token is left out, and a new row starts.
	if t.Stop == "" {
		return ids.Truncate(ids.Len() - 1), appended
	}
	// The tokens of a stop string stay, also if the program does not append it. If it does, the string must not be
	// doubled, although the last token can reach beyond it: the model wrote "</search>\n", the program "</search>\n\n".
	if stop := strings.Trim(t.Stop, blanks); stop != "" {
		rest, isAppended := strings.CutPrefix(strings.TrimLeft(appended, blanks), stop)
		beyond, isSampled := strings.CutPrefix(strings.TrimLeft(end, blanks), stop)
		if isAppended && isSampled {
			appended, end = rest, beyond
		}
	}
	if strings.Trim(end, blanks) != "" {
		return ids, strings.TrimPrefix(appended, end)
	}
	for end != "" && appended != "" && end[0] == appended[0] {
		appended, end = appended[1:], end[1:]
	}
	return ids, appended
}

// readPlain returns the text of a Completions reply, and the positions of its tokens among the sampled ones. end is the
// sampled text that the program does not get: a stop string with the rest of its last token, or the token that ends a
// text.
func (m *Model) readPlain(req *wire.Request, taken *agent.Taken) (text string, positions []int, end string) {
	ids := taken.Turn.Sampled()
	whole, ends := m.abilities.Decode(ids)
	cut := len(whole)
	if at := strings.Index(whole, taken.Stop); taken.Stop != "" && at >= 0 {
		cut = at
		if req.KeepStop {
			cut += len(taken.Stop)
		}
	} else if n := len(ids); n > 0 && ids[n-1] == taken.Turn.Matched {
		cut = endOfFirst(ends, n-1)
	}

	var b strings.Builder
	for i := range ids {
		start := endOfFirst(ends, i)
		// An id with the last bytes of a broken character has no text of its own.
		if start >= cut && ends[i] > cut {
			break
		}
		if !req.KeepSpecial && m.isSpecial(ids[i]) {
			continue
		}
		b.WriteString(whole[start:min(ends[i], cut)])
		positions = append(positions, i)
	}
	return b.String(), positions, whole[cut:]
}

// isSpecial reports whether an id is a special token, such as <|im_start|>.
func (m *Model) isSpecial(id rollout.TokenID) bool {
	return m.abilities.Text != nil && m.abilities.Text([]rollout.TokenID{id}) == ""
}

// fillPlain gives a turn of Completions the text that the program gets, and the message that rewards and rows show.
func (m *Model) fillPlain(t *turn) {
	t.reply.Text, _, t.plainEnd = m.readPlain(&t.req, t.Taken)
	t.Message.Content = t.reply.Text
	// A program that appends nothing lets the model go on with one text. If "The sum is 4" was cut and "2" follows,
	// the answer is not 2.
	if asked := t.lastMessage; asked.message.Content == "" && asked.parent.isReply {
		t.Message.Content = asked.parent.modelMessage().Content + t.reply.Text
	}
	t.Action = rollout.Text{Content: t.Message.Content}
}

// replyWithEcho returns the reply of t, with the prompt as the program has sent it if the request asks for that.
func (t *turn) replyWithEcho() wire.Reply {
	reply := t.reply
	if !t.req.Echo {
		return reply
	}
	var texts []string
	for n := t.lastMessage; n != nil; n = n.parent {
		texts = append(texts, n.message.Content)
	}
	slices.Reverse(texts)
	reply.Echo = strings.Join(texts, "")
	return reply
}
