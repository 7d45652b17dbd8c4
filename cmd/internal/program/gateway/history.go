package gateway

import (
	"encoding/json"
	"slices"
	"strings"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/tally"
	"focus/internal/turn/content"
	"focus/rollout"
)

// newTurn returns the turn of a request, still without its prompt. The forest has the history up to the node known.
// Only [forest.addMessages] adds the later messages, so a request that is refused before that call leaves none.
func (f *forest) newTurn(req *wire.Request, messages []wire.Message, known *node) (*turn, error) {
	t, err := f.unlinkedTurn(req, messages, known)
	if err != nil {
		return nil, err
	}
	f.link(t, messages)
	if earlier := f.model.linkPrefill(t); earlier != nil {
		earlier.used = true
	}
	return t, nil
}

// unlinkedTurn is [forest.newTurn] without a change of the earlier turns.
func (f *forest) unlinkedTurn(req *wire.Request, messages []wire.Message, known *node) (*turn, error) {
	t := &turn{req: *req, lastMessage: known, outcome: outcomeFirst}
	t.req.Messages = nil
	if req.CanBeContinued() {
		t.history = shareTexts(req.History(), known)
	}
	// Each request brings its own copy of the tools. The session keeps only one.
	for _, r := range f.roots {
		if slices.EqualFunc(r.tools, req.Tools, content.SameTool) {
			t.req.Tools = r.tools
		}
	}
	var err error
	t.shaping, err = f.model.shape(&t.req)
	if err != nil {
		return nil, err
	}
	f.counts.markIgnored(t.shaping.ignored)
	for i := known.depth(); i < len(messages); i++ {
		t.lastMessage = f.newNode(t.lastMessage, messages[:i+1])
	}
	return t, nil
}

// addMessages adds the new messages of a turn, which lie below the node known, to the forest.
func (f *forest) addMessages(t *turn, known *node) {
	for n := t.lastMessage; n != known; n = n.parent {
		n.parent.children = append(n.parent.children, n)
		// Package wire gives a result the name of its tool if it finds the call.
		if n.message.Role == rollout.RoleTool && n.message.Name == "" {
			f.counts.add(tally.CountUnknownResults)
		}
	}
	if t.anchor != nil {
		t.anchor.continued = true
	}
}

// shareTexts returns a copy of a history whose messages share their strings with the forest, so that each text is in
// memory once.
func shareTexts(history []wire.Message, known *node) []wire.Message {
	texts := map[string]string{}
	for n := known; n != nil; n = n.parent {
		texts[n.message.Content] = n.message.Content
	}
	history = slices.Clone(history)
	for i := range history {
		if text, ok := texts[history[i].Content]; ok {
			history[i].Content = text
		}
	}
	return history
}

// newNode returns the node for the last of messages. parent is the node of the message before it.
func (f *forest) newNode(parent *node, messages []wire.Message) *node {
	m := messages[len(messages)-1]
	if m.Role == rollout.RoleAssistant {
		return f.newAssistantNode(parent, m)
	}
	forModel := m.Message
	if m.Role == rollout.RoleTool {
		forModel.ToolCallID = modelCallID(parent, messages[:len(messages)-1], m.ToolCallID)
	}
	return parent.newChild(m, forModel)
}

// modelCallID translates the id of a tool call from the one that the gateway gave the program to the one that the model
// wrote, which the prompt has. It looks in the last reply of a history that ends at the node n. An id that this reply
// does not have stays as it is.
func modelCallID(n *node, history []wire.Message, id string) string {
	for _, m := range slices.Backward(history) {
		if m.Role != rollout.RoleAssistant {
			n = n.parent
			continue
		}
		if i := slices.IndexFunc(m.ToolCalls, func(c rollout.ToolCall) bool { return c.ID == id }); i >= 0 {
			return n.modelMessage().ToolCalls[i].ID
		}
		break
	}
	return id
}

// newAssistantNode returns the node for an assistant message that equals no reply that the model gave at this place. It
// finds the turn that the message comes from, so that the old turn and the new one count as one agent.
func (f *forest) newAssistantNode(parent *node, m wire.Message) *node {
	// named is the turn whose reply id the message carries, for example in the id of a tool call.
	named := f.turnByID[m.ReplyID]
	if named != nil && !named.hasReply() {
		named = nil
	}
	n := parent.newChild(m, withValidArguments(m.Message))

	// The message may be an edit of a reply in the same place.
	for _, t := range slices.Backward(parent.turns) {
		if !t.hasReply() || named != nil && t != named {
			continue
		}
		if edited := f.model.editedNode(t, m); edited != nil {
			return edited
		}
		if n.source == nil {
			n.source = t
		}
	}
	if n.source != nil {
		// No sampled ids fit the message, for example because the program has replaced a word. It is rendered
		// as text, and a new row starts.
		n.outcome = outcomeChanged
		if f.model.forkOnDroppedReasoning && m.Reasoning == "" && sameTextAndCalls(&n.source.replyNode.message, &m) {
			n.outcome = outcomeForked
		}
		return n
	}

	// The message may be a reply from another place. After a compaction, Claude Code 2.1.349 puts the newest
	// reply behind the summary. If that is unchanged, the model sees the ids that it sampled.
	if named != nil {
		n.outcome = outcomeChanged
		if f.model.compare(named.replyNode, &m) != outcomeChanged {
			n = parent.newChild(m, named.replyNode.modelMessage())
			n.outcome = outcomeMoved
		}
		n.source = named
		return n
	}
	n.source = f.turnWithText(&m)
	n.outcome = outcomeMoved
	if n.source == nil {
		// The program has written the message itself, for example as a few-shot example.
		n.outcome = outcomeGiven
	}
	return n
}

// withValidArguments turns the arguments of calls that are not JSON into JSON strings, so that a template can render them.
func withValidArguments(m rollout.Message) rollout.Message {
	m.ToolCalls = slices.Clone(m.ToolCalls)
	for i, call := range m.ToolCalls {
		if !json.Valid(call.Arguments) {
			m.ToolCalls[i].Arguments, _ = json.Marshal(string(call.Arguments)) // a string can always be written
		}
	}
	return m
}

// turnWithText returns the newest turn whose reply is m or the beginning of m, or nil.
func (f *forest) turnWithText(m *wire.Message) *turn {
	for _, t := range slices.Backward(f.turns) {
		if !t.hasReply() {
			continue
		}
		text := strings.TrimSpace(t.reply.Text)
		begins := len(text) >= shortestQuote && strings.HasPrefix(strings.TrimSpace(m.Content), text)
		if begins || sameTextAndCalls(&t.replyNode.message, withoutThinkText(&t.replyNode.message, m)) {
			return t
		}
	}
	return nil
}

// link sets the anchor, the predecessor and the outcome of a new turn. It walks the turn's history back to the anchor,
// and marks each reply on the way as used.
func (f *forest) link(t *turn, messages []wire.Message) {
	anchor := t.lastMessage.anchor
	if anchor != nil {
		t.anchor = anchor.source
	}
	for n := t.lastMessage; n != nil; n = n.parent {
		behindLastReply := t.outcome == outcomeFirst
		if behindLastReply && n != t.lastMessage && t.predecessor == nil {
			// mini-swe-agent 2.4.6 leaves a reply without a call out of its history, and appends a complaint.
			// That reply has caused this request. So it is trained, and both turns are of one agent.
			if omitted := n.unusedTurnOf(&t.req); omitted != nil {
				omitted.used = true
				t.predecessor = omitted
			}
		}
		if n.message.Role != rollout.RoleAssistant {
			continue
		}
		if behindLastReply {
			t.outcome = n.outcome
			if n.isReply {
				t.outcome = f.model.compare(n, &messages[n.depth()-1])
			}
		}
		if n.source != nil {
			n.source.used = true
			if t.predecessor == nil {
				t.predecessor = n.source
			}
		}
		if n == anchor {
			return
		}
	}
}

// unusedTurnOf returns the newest turn of the request's agent that replied to this message, and whose reply no later
// request builds on. It may be nil.
func (n *node) unusedTurnOf(req *wire.Request) *turn {
	for _, t := range slices.Backward(n.turns) {
		if t.hasReply() && !t.used && t.req.SameAgent(req) {
			return t
		}
	}
	return nil
}
