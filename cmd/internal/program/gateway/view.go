package gateway

import (
	"cmp"
	"encoding/json"
	"slices"

	"focus/rollout"
)

// A program owns its history, and the job's context manager owns what the model sees of it. A view is that context at
// one place of a history. It is a state of the agent's own loop, so every manager works on it.

// view is what the model sees after the context manager has acted on an earlier view with some more messages.
type view struct {
	// key is a hash of the earlier view's key and of the new messages. Equal requests find one view by it, and the
	// seeds of its folds come from it.
	key string

	// done is closed when the manager has ended. The fields below are set by then, and never change.
	done  chan struct{}
	err   error
	state rollout.State
	// folds are the turns that the manager has sampled for this view, and rewrites are its changes. The field At of a
	// rewrite counts only these turns.
	folds    []*rollout.Turn
	rewrites []rollout.Rewrite
	// differs says that the messages are not simply the earlier ones with the new ones behind them.
	differs bool
}

// folding is what a turn knows of the views. It is empty in a job without a context manager, and for Completions.
type folding struct {
	// base is the newest turn whose reply stands in the history at the place where it was sampled. It may be nil. added
	// has the messages that follow the request of base, or else the whole history.
	base  *turn
	added []*node
	// views lead from the view of base to that of this turn, which is the last. Most turns have one.
	views []*view
	// shown is the last message of the prompt, and shownReply is the reply below it. After a rewrite, these nodes are
	// in no forest, and their parents are the messages of the view.
	shown, shownReply *node
}

// view returns the view from which the prompt was rendered, or nil. t may be nil.
func (t *turn) view() *view {
	if t == nil || len(t.views) == 0 {
		return nil
	}
	return t.views[len(t.views)-1]
}

// isRewritten reports whether the last view of a turn is more than that of its base with the new messages.
func (t *turn) isRewritten() bool {
	return slices.ContainsFunc(t.views, func(v *view) bool { return v.differs })
}

// canBeFolded reports whether the job has a context manager, and the history of a turn has a reply that a fold could
// replace. No fold comes in the middle of a reply.
func (t *turn) canBeFolded() bool {
	return !t.continuesReply() && (t.base != nil || len(splitAtReplies(t.added)) > 1)
}

// promptEnd returns the last message of the prompt as the model sees it.
func (t *turn) promptEnd() *node { return cmp.Or(t.shown, t.lastMessage) }

// continuedTurn returns the turn whose token ids the prompt continues, or nil. That is the anchor, unless a context
// manager has rewritten the context since.
func (t *turn) continuedTurn() *turn {
	if t.shown != nil && t.shown.anchor == nil && !t.continuesReply() {
		return nil
	}
	return t.anchor
}

// beginView gives a new turn the context of its base, with the messages since. No manager has seen those yet.
func (t *turn) beginView() {
	if t.continuesReply() {
		// No fold comes in the middle of a reply.
		t.folding = t.anchor.folding
		t.views = slices.Clip(t.views)
		return
	}
	// Only a reply in the history shows that the program has waited for an earlier request. Any other request may have
	// been sent beside this one, and timing must not decide what the model sees.
	for n := t.lastMessage; n.parent != nil && t.base == nil; n = n.parent {
		t.added = append(t.added, n)
		if n.source.view() != nil && n.source.lastMessage == n.parent {
			t.base = n.source
		}
	}
	slices.Reverse(t.added)
	t.shown = t.lastMessage
	if t.base == nil || t.base.shown == t.base.lastMessage {
		return
	}
	t.shown = t.base.shown
	for _, n := range t.added {
		if n == t.base.replyNode {
			t.shown = t.base.shownReply
		} else {
			t.shown = n.copyBelow(t.shown)
		}
	}
}

// copyBelow returns a node with the message of n below another parent.
func (n *node) copyBelow(parent *node) *node {
	own := parent.newChild(n.message, n.modelMessage())
	own.source = n.source
	if n.anchor == n {
		own.anchor = own
		own.ids = n.ids
	}
	return own
}

// showView lets the prompt of t have the messages of a view that a manager has rewritten.
func (t *turn) showView(v *view) {
	// A reply that stays must still know its turn, which decides whether its ids fit the prompt.
	var replies []*node
	for n := t.shown; n != nil; n = n.parent {
		if n.source != nil {
			replies = append(replies, n)
		}
	}
	t.shown = &node{}
	for _, m := range v.state.Messages.From(0) {
		t.shown = &node{parent: t.shown, modelHistory: t.shown.modelHistory.Append(m)}
		isSame := func(n *node) bool { return m.Sampled != nil && slices.Equal(n.modelMessage().Sampled, m.Sampled) }
		if i := slices.IndexFunc(replies, isSame); i >= 0 {
			t.shown.source = replies[i].source
		}
	}
}

// showReply adds the reply of t to the messages that the model has seen, if those are not the program's history.
func (t *turn) showReply() {
	if t.promptEnd() == t.lastMessage {
		return
	}
	t.shownReply = t.replyNode.copyBelow(t.shown)
	if !t.isReplayed() {
		t.Turn.Conversation.Shown = t.shownReply.modelHistory
	}
}

// keyAfter returns the key of the view that follows an earlier one with these messages. earlier may be nil.
func (t *turn) keyAfter(earlier *view, messages []*node) string {
	parts := []string{t.shaping.fingerprint()}
	if earlier != nil {
		parts = append(parts, earlier.key)
	} else {
		for _, tool := range t.req.Tools {
			parts = append(parts, tool.Name, tool.Description, string(tool.Parameters))
		}
	}
	for _, n := range messages {
		text, _ := json.Marshal(withValidArguments(n.modelMessage())) // such a message can always be written
		parts = append(parts, string(text))
		if n.source != nil {
			parts = append(parts, n.source.id)
		}
	}
	return rollout.DeriveID(parts...)
}

// withNodes appends messages to the state of a view. Each reply among them becomes a turn with its observations, as
// in the agent's own loop, because managers count turns and continue their ids.
func (t *turn) withNodes(s rollout.State, messages []*node) rollout.State {
	var last *rollout.Transition
	for _, n := range messages {
		m := n.modelMessage()
		s = s.WithMessages(m)
		if n.source == nil {
			if last != nil {
				last.Observations = append(last.Observations, m)
			}
			continue
		}
		last = &rollout.Transition{Action: n.source.Action, ToolCalls: len(m.ToolCalls)}
		own := *n.source.Turn
		own.Tag = rollout.TagTask
		own.Agent = ""
		own.Conversation = nil
		own.ContextVersion = s.ContextVersion
		own.Reply = &m
		own.Tools = s.Tools
		own.Transition = last
		own.Covers = 0
		if n.anchor == n && n.source.canBeContinuedBy(t) {
			own.Context = n.ids
			own.Covers = s.Messages.Len()
		}
		s = s.WithTurn(&own)
	}
	return s.WithTurn()
}

// splitAtReplies cuts messages before each reply of the model.
func splitAtReplies(messages []*node) (pieces [][]*node) {
	start := 0
	for i, n := range messages {
		if i > 0 && n.source != nil {
			pieces = append(pieces, messages[start:i])
			start = i
		}
	}
	return append(pieces, messages[start:])
}

// hasLostFolds reports whether the history has a reply that was sampled after a fold which the base of t lacks. The
// program has then changed a message before that reply.
func (t *turn) hasLostFolds() bool {
	kept := 0
	if t.base != nil {
		kept = t.base.view().state.Rewrites.Len()
	}
	return slices.ContainsFunc(t.added, func(n *node) bool {
		return n.source.view() != nil && n.source.view().state.Rewrites.Len() > kept
	})
}

// modelMessages returns the messages of nodes as the model sees them.
func modelMessages(nodes []*node) (messages []rollout.Message) {
	for _, n := range nodes {
		messages = append(messages, n.modelMessage())
	}
	return messages
}
