package rollout

// TurnKind says who has asked for a turn, and what became of its reply.
type TurnKind string

const (
	// TaskTurn is a reply to the task, or a segment of one.
	TaskTurn TurnKind = "task"
	// FoldTurn answers a context manager that has asked for notes, or has asked a single question.
	FoldTurn TurnKind = "fold"
	// SeparateTurn answers a question of a context manager in a conversation of its own, such as that of a sub-agent.
	SeparateTurn TurnKind = "separate"
	// SubAgentAction is such a turn whose action the environment of the task has got.
	SubAgentAction TurnKind = "sub_agent_action"
)

// Kind returns the kind of t. It is computed, so it cannot contradict the fields of t.
func (t *Turn) Kind() TurnKind {
	switch {
	case t.Fold == nil && t.Tag != TagFold:
		return TaskTurn
	case t.Fold == nil || t.Conversation == nil:
		return FoldTurn
	case t.Transition != nil:
		return SubAgentAction
	case t.Conversation.Number < 0:
		// The conversations of questions count down from -1, so that none has the number of a program's.
		return SeparateTurn
	}
	return FoldTurn
}

// Separate reports whether turns of this kind answer a question in a conversation of its own.
func (k TurnKind) Separate() bool { return k == SeparateTurn || k == SubAgentAction }

// IsSideQuestion reports whether t is a trained question of a context manager that lies between two turns of one row.
func (t *Turn) IsSideQuestion() bool {
	return t.Fold != nil && t.Conversation != nil && t.Conversation.Aside
}
