package gateway

import (
	"slices"
	"strings"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/turn/content"
	"focus/rollout"
)

// forest holds all histories that a program has sent in one session as trees of messages, with the turns that have
// answered them. It finds the earlier replies in a new request. It has no lock: the [scheduler] calls it under its own.
type forest struct {
	model  *Model
	counts *counter

	// roots has the start of the chat histories for each list of tools.
	roots []*root
	// plainRoot is the start of the histories of Completions.
	plainRoot node
	// turns has the turns that have a reply or wait for one, in the order of their requests.
	turns    []*turn
	turnByID map[string]*turn
	// firstSystemText has the first version of each system message, by its text without the volatile parts.
	firstSystemText map[string]string
}

func newForest(m *Model, counts *counter) *forest {
	return &forest{model: m, counts: counts, turnByID: map[string]*turn{}, firstSystemText: map[string]string{}}
}

// node is one message of a history. Once it is in the forest, only children and turns change.
type node struct {
	parent   *node
	children []*node
	// turns has the turns whose requests end with this message.
	turns []*turn

	// message is the message as the program has it. Later requests are compared with it.
	message wire.Message
	// modelHistory has the messages from the root to here as the model sees them. For example, a reply
	// has its reasoning here, even if the program never got that.
	modelHistory rollout.List[rollout.Message]

	// source is the turn whose reply an assistant message is, or is an edit of. It is nil for any other message.
	source *turn
	// isReply says that the message is the reply of source, as the gateway sent it. For any other assistant message,
	// outcome says what the program has done to it.
	isReply bool
	outcome outcome

	// anchor is the last node on the path from the root whose token ids a prompt can continue. It can be this node, or
	// nil.
	anchor *node
	// ids are the token ids of the prompt of source, and of the part of its reply that the program has sent back. Only
	// a node that is its own anchor has them.
	ids rollout.Tokens
}

// newChild returns a node below n. It does not add the node to the children of n.
func (n *node) newChild(message wire.Message, forModel rollout.Message) *node {
	return &node{parent: n, message: message, modelHistory: n.modelHistory.Append(forModel), anchor: n.anchor}
}

// makeAnchor stores in a new node the token ids that the next prompt continues.
func (n *node) makeAnchor(ids rollout.Tokens) {
	m := n.modelMessage()
	m.Sampled = ids.From(n.source.replyStart())
	n.anchor = n
	n.ids = ids
	n.modelHistory = n.parent.modelHistory.Append(m)
}

// depth returns the number of messages from the root to n, including n.
func (n *node) depth() int { return n.modelHistory.Len() }

// modelMessage returns the message of n as the model sees it.
func (n *node) modelMessage() rollout.Message { return n.modelHistory.At(n.depth() - 1) }

// root is the start of all histories that have one list of tools.
type root struct {
	node  *node
	tools []rollout.ToolSchema
}

// rootOf returns the root node for a list of tools. Templates put the tools at the start of the prompt, so a
// request with other tools cannot continue the ids of an earlier one.
func (f *forest) rootOf(tools []rollout.ToolSchema) *node {
	for _, r := range f.roots {
		if slices.EqualFunc(r.tools, tools, content.SameTool) {
			return r.node
		}
	}
	start := &node{}
	for _, r := range f.roots {
		// Two lists can differ only in what the template does not show, such as the blanks in a schema.
		// They share their nodes, so that no new row starts.
		if len(r.tools) == len(tools) && f.model.toolsRenderAlike(r.tools, tools) {
			start = r.node
			break
		}
	}
	f.roots = append(f.roots, &root{node: start, tools: tools})
	return start
}

// toolsRenderAlike reports whether two lists of tools give the same prompt.
func (m *Model) toolsRenderAlike(a, b []rollout.ToolSchema) bool {
	question := []rollout.Message{rollout.User("?")}
	promptA, errA := m.policy.Prepare(question, a)
	promptB, errB := m.policy.Prepare(question, b)
	return errA == nil && errB == nil && promptA.Tokens.Equal(promptB.Tokens)
}

// completeHistory gives a request the history that its previous_response_id names, and takes its prefill out of the
// messages.
func (f *forest) completeHistory(req *wire.Request) error {
	if req.Previous != "" {
		previous := f.turnByID[req.Previous]
		if previous == nil || !previous.hasReply() {
			return wire.Errorf(wire.BadRequest, "previous_response_id names no response of this rollout")
		}
		req.PrependHistory(append(slices.Clone(previous.history), previous.replyNode.message))
	}
	if err := req.CheckPictureCount(); err != nil {
		return err
	}
	req.Messages = f.joinPrefills(req.Messages)
	return req.SplitPrefill()
}

// addTurn adds a turn that waits for its reply. The turn must have its id.
func (f *forest) addTurn(t *turn) {
	// Only a request that comes after a reply can mean that the program has thrown that reply away.
	isFirst := t == t.firstOfPrompt()
	for _, earlier := range t.lastMessage.turns {
		if isFirst && earlier.repliedAt > 0 && earlier.req.SameAgent(&t.req) && earlier.req.Shape.Equal(&t.req.Shape) {
			earlier.repeatedBy = t
		}
	}
	f.turns = append(f.turns, t)
	f.turnByID[t.id] = t
	t.lastMessage.turns = append(t.lastMessage.turns, t)
}

// removeTurn removes a turn that got no reply. It is then in no row, and does not count against the limit of turns.
func (f *forest) removeTurn(t *turn) {
	isTurn := func(other *turn) bool { return other == t }
	f.turns = slices.DeleteFunc(f.turns, isTurn)
	t.lastMessage.turns = slices.DeleteFunc(t.lastMessage.turns, isTurn)
	delete(f.turnByID, t.id)
}

// addReply gives a turn its reply, and adds that reply as a message below the turn's request.
func (f *forest) addReply(t *turn, taken *agent.Taken) {
	t.Taken = taken
	f.model.numberCalls(t)
	t.reply = replyOf(t.id, taken)
	if t.req.API == wire.Responses {
		t.reply.ReasoningTokens = f.model.reasoningTokens(taken)
	}
	if t.isPlain() {
		f.model.fillPlain(t)
	}
	t.idsDiffer = f.model.idsDiffer(t)
	sent := t.req.Sent(t.reply)
	if t.shaping.hasPrefill() {
		sent = f.model.sendContinuation(t)
	}
	t.replyNode = t.lastMessage.newChild(sent, taken.Message)
	t.replyNode.source = t
	t.replyNode.isReply = true
	if ids, ok := f.model.extendedIDs(t, ""); ok {
		t.replyNode.makeAnchor(ids)
	}
	t.lastMessage.children = append(t.lastMessage.children, t.replyNode)

	if t.isReplayed() {
		// The parent and its other branches share this Turn, so it must not change.
		t.replyNode.modelHistory = taken.Turn.Conversation.Messages
		return
	}
	taken.Turn.Transition = &rollout.Transition{Action: taken.Action, ToolCalls: len(taken.Message.ToolCalls)}
	taken.Turn.Covers = t.replyNode.depth()
	taken.Turn.Conversation = &rollout.Conversation{Messages: t.replyNode.modelHistory, Tools: t.req.Tools, Plain: t.isPlain()}
}

// replyOf returns what the program is told about a sampled turn.
func replyOf(id string, taken *agent.Taken) wire.Reply {
	message := taken.Message
	reply := wire.Reply{
		ID:           id,
		Reasoning:    message.Reasoning,
		Text:         taken.AsSampled,
		StopString:   taken.Stop,
		PromptTokens: taken.Turn.PrefixLen,
		OutputTokens: len(taken.Turn.Sampled()),
	}
	switch {
	case taken.Stop != "" && len(message.ToolCalls) == 0:
		reply.Finish = wire.StopString
	case taken.Turn.Finish != rollout.FinishStop:
		reply.Finish = wire.Length
	}
	// Each tool call gets an id that contains the id of the reply. When the call comes back, that id tells which of two
	// equal replies it is from.
	for i, call := range message.ToolCalls {
		call.ID = wire.CallID(id, i)
		reply.Calls = append(reply.Calls, call)
	}
	return reply
}

// markShown notes the replies that a request for another model shows. A draft that a judge has read had an effect,
// also if the program then asks for another one.
func (f *forest) markShown(body []byte) {
	var texts []string
	for _, t := range f.turns {
		reply := strings.TrimSpace(t.reply.Text)
		if t.used || t.shownToOther || reply == "" {
			continue
		}
		if texts == nil {
			texts = wire.Texts(body)
		}
		t.shownToOther = slices.ContainsFunc(texts, func(text string) bool {
			return strings.TrimSpace(text) == reply || len(reply) >= shortestQuote && strings.Contains(text, reply)
		})
	}
}
