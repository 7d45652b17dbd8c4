package agent

import (
	"cmp"
	"slices"

	"focus/parser"
	"focus/rollout"
)

// read parses a sampled turn into a message and an action. A segment of a reply that goes on is not parsed yet.
func (x *exchange) read(t *rollout.Turn, hit stopHit) *Taken {
	o := x.open
	t.Begun = o.held()
	if o.shown != nil || o.delivered && o.unrecorded > 0 {
		t.UnbrokenPrompt = new(o.ids)
	}
	if x.segments != nil && x.agent.holdsSegments() && !x.endsReply(t, hit) {
		t.Status = rollout.ParseNone
		message := x.agent.unparsed(joinIDs(o.ids.From(o.ids.Len()-o.unrecorded), t.Sampled()))
		chunk := rollout.TokenChunk{Tokens: t.Sampled(), Reply: message.Content}
		return &Taken{Turn: t, Dropped: hit.dropped, Message: message, Action: chunk}
	}
	taken := x.parse(o, t, hit)
	if o.shown != nil {
		shown := openReply{ids: x.Prompt.Tokens, start: x.Prompt.Tokens.Len() - lengthOf(o.shown)}
		taken.shown = &x.parse(&shown, t, hit).Message
		// The context shows all tool calls of the whole reply, also a call whose beginning a manager has removed. The
		// tool results that follow answer all of them.
		taken.shown.ToolCalls = taken.Message.ToolCalls
	}
	t.Status = taken.Status
	// The span of a tool call counts within the ids of its turn. So it is cut to the part of the call
	// that lies in this segment.
	for _, attempt := range taken.Attempts {
		attempt.Span = rollout.Span{Start: max(0, attempt.Span.Start-t.Begun), End: max(0, attempt.Span.End-t.Begun)}
		t.Attempts = append(t.Attempts, attempt)
	}
	return taken
}

// parse gives the parser the earlier parts of a reply together with the new turn, as if one request had
// sampled them all.
func (x *exchange) parse(o *openReply, t *rollout.Turn, hit stopHit) *Taken {
	a := x.agent
	ids := joinIDs(o.ids.From(o.ids.Len()-o.held()), t.Sampled())
	reply := parser.Reply{Tokens: ids, Finish: t.Finish, Matched: t.Matched, Tools: x.Tools}
	reply.Text, reply.Ends = a.can.Decode(ids)
	over := x.endsReply(t, hit)
	switch {
	case o.prefill > 0:
		// A prefill can open a tool call that the sampled ids only close, so the parser must read both.
		reply.Before, _ = a.can.Decode(o.soFar()[:o.prefill])
	case o.delivered && (over || !readsChunks(a.cfg.Parser)):
		// The earlier chunks of the reply are decoded too. A parser of chunks needs them only at the end of the reply.
		earlier := o.soFar()
		x.decodeAfter(earlier[:len(earlier)-o.held()], &reply)
	}
	// If the prompt ends with "<think>", the reply begins as reasoning although it has no opening tag.
	sent := a.promptTail(o.ids.Truncate(o.start))
	reply.Thinking = parser.Thinks(a.cfg.Parser, sent)
	reply.Prompt = sent
	x.cutText(&reply, hit)

	out := &Taken{Turn: t, Parsed: a.cfg.Parser.Parse(reply), Stop: hit.stop, Dropped: hit.dropped, PictureToken: a.endsAtPictureToken(t)}
	if x.KeepBlanks {
		withBlanks := reply
		withBlanks.KeepBlanks = true
		out.AsSampled = a.cfg.Parser.Parse(withBlanks).Message.Content
	}
	chunk, isChunk := out.Action.(rollout.TokenChunk)
	if o.prefill > 0 {
		// The message has the ids of the prefill too, because later prompts need the whole reply.
		out.Message.Sampled = slices.Concat(o.soFar(), t.Sampled())
		if isChunk {
			out.Message.Content = reply.Before + out.Message.Content
		}
	}
	// The last chunk of a reply carries the whole parsed reply, because a reward reads the answer and not one chunk.
	if isChunk && (chunk.Final || over) && a.answers != nil {
		out.Action = a.finalChunk(chunk.Tokens, reply, sent)
	}
	return out
}

// joinIDs concatenates two lists of ids. If the first is empty, it returns the second without a copy.
func joinIDs(first, second []rollout.TokenID) []rollout.TokenID {
	if len(first) == 0 {
		return second
	}
	return slices.Concat(first, second)
}

// decodeAfter sets the texts of a chunk and of the ids before it. They are decoded together, because a chunk can
// end inside a character, and each half of it alone would become U+FFFD.
func (x *exchange) decodeAfter(before []rollout.TokenID, reply *parser.Reply) {
	text, ends := x.agent.can.Decode(slices.Concat(before, reply.Tokens))
	at := endOf(ends, len(before))
	reply.Before = text[:at]
	reply.Text = text[at:]
	reply.Ends = ends[len(before):]
	for i := range reply.Ends {
		reply.Ends[i] -= at
	}
}

// unparsed returns an assistant message with the decoded text of some ids. It serves for a part of a
// reply, which no parser reads.
func (a *Agent) unparsed(ids []rollout.TokenID) rollout.Message {
	text, _ := a.can.Decode(ids)
	return rollout.Message{Role: rollout.RoleAssistant, Content: text, Sampled: ids}
}

// promptTail returns the end of a prompt as text. It shows whether the template has opened a think block.
func (a *Agent) promptTail(prompt rollout.Tokens) string {
	text, _ := a.can.Decode(prompt.From(max(0, prompt.Len()-parser.PromptTail)))
	return text
}

// wholeParser returns the parser for whole replies. An agent whose own parser reads chunks has a second one, because a
// parser of chunks does not recognise reasoning.
func (a *Agent) wholeParser() parser.Parser {
	if a.answers != nil {
		return a.answers
	}
	return a.cfg.Parser
}

// finalChunk returns the last segment of a reply, with the answer and the reasoning of all segments.
func (a *Agent) finalChunk(ids []rollout.TokenID, reply parser.Reply, sent string) rollout.TokenChunk {
	reply.Thinking = parser.Thinks(a.wholeParser(), sent)
	reply.Prompt = sent
	whole := a.wholeParser().Parse(reply).Message
	return rollout.TokenChunk{Tokens: ids, Reply: whole.Content, Reasoning: whole.Reasoning, Final: true}
}

// parseUnfinished parses an unfinished reply as if it ended with the given segment.
func (a *Agent) parseUnfinished(last *rollout.Turn) rollout.TokenChunk {
	o := replyUpTo(last)
	reply := parser.Reply{Tokens: o.soFar(), Finish: last.Finish, Matched: -1, Tools: last.Tools}
	reply.Text, reply.Ends = a.can.Decode(reply.Tokens)
	return a.finalChunk(nil, reply, a.promptTail(o.ids.Truncate(o.start)))
}

// settleOpenReply parses a reply whose rollout ends between two segments, so that no reward takes unfinished
// reasoning for an answer. The result goes to s.Settled, because other branches share the turn.
func (a *Agent) settleOpenReply(s *rollout.State) {
	delivered := s.Live()
	if a.answers == nil {
		delivered = nil
	}
	last := cmp.Or(a.heldSegment(s), delivered)
	if last == nil || last.Reply == nil || !last.LeavesReplyOpen() {
		return
	}
	final := a.parseUnfinished(last)
	s.Settled = new(*s.Settled)
	s.Settled.Action = final
	// If the environment has answered the segment, the conversation ends with that answer and stays as it is. Otherwise
	// the last message is replaced by the parsed reply.
	if last == delivered && last.Covers == s.Messages.Len() {
		parseLastMessage(s, final)
	}
}
