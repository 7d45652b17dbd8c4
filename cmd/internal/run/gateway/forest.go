package gateway

import (
	"slices"

	"focus/cmd/internal/run/gateway/wire"
	"focus/internal/content"
	"focus/rollout"
)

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

	// source is the turn that an assistant message comes from, or nil.
	source *turn
	// isReply says that the message is the reply of source as it was sent. For any other assistant message,
	// outcome says what the program has done.
	isReply bool
	outcome outcome

	// anchor is the newest node with ids on the path to here, which can be this node.
	anchor *node
	// ids are the prompt of source and the part of its reply that came back. Only an anchor has them.
	ids rollout.Tokens
}

// newChild returns a node below n. It does not add the node to the children of n.
func (n *node) newChild(message wire.Message, forModel rollout.Message) *node {
	return &node{parent: n, message: message, modelHistory: n.modelHistory.Append(forModel), anchor: n.anchor}
}

// makeAnchor gives a new node the ids that the next prompt continues.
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

// root is the start of the histories with one list of tools.
type root struct {
	node  *node
	tools []rollout.ToolSchema
}

// rootOf returns the root node for a list of tools. Templates put the tools at the start of the prompt, so a
// request with other tools cannot continue the ids of an earlier one.
func (s *Session) rootOf(tools []rollout.ToolSchema) *node {
	for _, r := range s.roots {
		if slices.EqualFunc(r.tools, tools, content.SameTool) {
			return r.node
		}
	}
	start := &node{}
	for _, r := range s.roots {
		// Two lists can differ only in what the template does not show, such as the blanks in a schema.
		// They share their nodes, so that no new row starts.
		if len(r.tools) == len(tools) && s.model.toolsRenderAlike(r.tools, tools) {
			start = r.node
			break
		}
	}
	s.roots = append(s.roots, &root{node: start, tools: tools})
	return start
}

// toolsRenderAlike reports whether two lists of tools give the same prompt.
func (m *Model) toolsRenderAlike(a, b []rollout.ToolSchema) bool {
	question := []rollout.Message{rollout.User("?")}
	promptA, errA := m.policy.Prepare(question, a)
	promptB, errB := m.policy.Prepare(question, b)
	return errA == nil && errB == nil && promptA.Tokens.Equal(promptB.Tokens)
}
