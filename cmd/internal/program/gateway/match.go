package gateway

import (
	"slices"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

// path is one way in which the history of a request matches the messages in the forest.
type path struct {
	// end is the node of the last message that the forest has already.
	end *node
	// retried is the turn that the request is a retry of, or nil.
	retried *turn
}

// locate returns the messages of a request, and the best way in which they match the forest. For a Completions request,
// they are the parts of its first prompt.
func (f *forest) locate(req *wire.Request) ([]wire.Message, path) {
	if req.API == wire.Completions {
		messages := f.splitPrompt(req.Prompts[0])
		return messages, f.match(&f.plainRoot, messages, req)
	}
	messages := f.canonical(req.Messages)
	return messages, f.match(f.rootOf(req.Tools), messages, req)
}

// match returns the best of the paths that a history can take from a root. There are several if equal
// requests got equal replies.
func (f *forest) match(root *node, messages []wire.Message, req *wire.Request) path {
	var best path
	var bestRank []int
	stack := []*node{root}
	for len(stack) > 0 {
		n := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		p := path{end: n}
		if n.depth() == len(messages) {
			p.retried = retriedTurn(n, req)
		} else {
			before := len(stack)
			for _, child := range n.children {
				if f.matches(child, &messages[n.depth()]) {
					stack = append(stack, child)
				}
			}
			if len(stack) > before {
				continue // the path goes on
			}
		}
		if rank := p.rank(req); bestRank == nil || slices.Compare(rank, bestRank) > 0 {
			best = p
			bestRank = rank
		}
	}
	return best
}

// rank returns the numbers by which the paths of one request are compared. The first number that differs decides, and
// higher is better.
func (p path) rank(req *wire.Request) []int {
	anchor := p.end.anchor
	isRetry := boolToInt(p.retried != nil)
	if anchor == nil {
		return []int{0, isRetry, p.end.depth()}
	}
	t := anchor.source
	return []int{
		// The path with the latest anchor keeps the most token ids, and so gives the longest row.
		anchor.depth(),
		// A retry must find its turn. Otherwise the same reply would be sampled twice.
		isRetry,
		// Two subagents can both get the reply "ok" to the same question. Each continues its own.
		boolToInt(t.req.SameAgent(req)),
		// A program cannot continue a reply that it never got. A reply with a waiter counts as delivered, because
		// the next request can come before the handler has noted the delivery.
		boolToInt(t.delivered || t.waiters > 0),
		// If two subagents with equal histories have no names, the second one takes the reply that the first has not
		// continued.
		boolToInt(!t.continued),
		// A program that has asked twice has most likely thrown the older reply away.
		t.choices[0].requestedAt,
		// Of equal choices, most programs take the first.
		-t.choice,
	}
}

// matches reports whether a message of a request is the message of a node, apart from differences that are tolerated.
func (f *forest) matches(n *node, m *wire.Message) bool {
	if n.message.Role != m.Role {
		return false
	}
	// Without a chat template, the blanks of a reply are part of the prompt.
	if m.Role != rollout.RoleAssistant || n.isReply && n.source.isPlain() {
		return n.message.SameContent(m.Message) && n.message.ToolCallID == m.ToolCallID
	}
	// A reply id in the message counts more than the content. Two replies may both call ls, but the id of the call
	// names one of them.
	if named := f.turnByID[m.ReplyID]; n.isReply && named != nil && named != n.source {
		return false
	}
	return f.model.compare(n, m) != outcomeChanged
}

// retriedTurn returns the turn that a request is a retry of, or nil. The history of the request ends at n.
// A retry gets the reply of that turn. Any other equal request gets a new reply, as the API would give it.
func retriedTurn(n *node, req *wire.Request) *turn {
	var likely *turn
	for _, t := range n.turns {
		earlier := &t.req
		sameRequest := earlier.SameAgent(req) && earlier.API == req.API &&
			earlier.MaxTokens == req.MaxTokens && slices.Equal(earlier.Stop, req.Stop) && earlier.Choices == req.Choices
		if !sameRequest || !t.canRepeatChoices() || !earlier.Shape.Equal(&req.Shape) {
			continue
		}
		if req.IdempotencyKey != "" && earlier.IdempotencyKey == req.IdempotencyKey {
			return t
		}
		// The program has built on that reply, so it has got it. For example, it starts the whole task again.
		if t.anyChoiceUsed() {
			continue
		}
		// The connection of the first request broke. This is the only sign of a retry by Codex 0.177.3 or
		// Claude Code 2.1.349, whose headers do not mark one.
		if !t.delivered && t.waiters == 0 {
			return t
		}
		// The reply was written or is still awaited, but the client did not get it. The SDKs say so in a header.
		// Claude Code 2.1.349 asks again without a stream when it cannot read the stream.
		wholeAfterStream := earlier.Stream && !req.Stream && t.repliedAt > 0
		if req.Retry || wholeAfterStream {
			likely = t
		}
	}
	return likely
}
