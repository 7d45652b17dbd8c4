package rollout

// TurnKind says who has asked for a turn, and what became of its reply.
type TurnKind string

const (
	// TaskTurn is a reply to the task, or a segment of one.
	TaskTurn TurnKind = "task"
	// FoldTurn answers a context manager that has asked for notes, or has asked a single question.
	FoldTurn TurnKind = "fold"
	// SeparateTurn answers a question of a context manager in a conversation of its own, as a sub-agent does.
	SeparateTurn TurnKind = "separate"
	// SubAgentAction is a reply of a context manager's sub-agent whose action was sent to the environment of the task.
	SubAgentAction TurnKind = "sub_agent_action"
)

// Kind returns the [TurnKind] of the turn. The kind is computed, so it cannot contradict the turn's fields.
func (t *Turn) Kind() TurnKind {
	switch {
	case t.Fold == nil && t.Tag != TagFold:
		return TaskTurn
	case t.Fold == nil || t.Conversation == nil:
		return FoldTurn
	case t.Transition != nil:
		return SubAgentAction
	case t.Conversation.Number < 0:
		// A context manager numbers its separate conversations down from -1, so they never clash with the conversations
		// of an agent program.
		return SeparateTurn
	}
	return FoldTurn
}

// Separate reports whether turns of this kind answer a context manager's question in a conversation apart
// from the task.
func (k TurnKind) Separate() bool { return k == SeparateTurn || k == SubAgentAction }

// IsSideQuestion reports whether the turn answers a context manager's question between two turns of one training
// sequence. The answer is trained, but it does not end that sequence.
func (t *Turn) IsSideQuestion() bool {
	return t.Fold != nil && t.Conversation != nil && t.Conversation.Aside
}
