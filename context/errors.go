package contexts

import (
	"strings"

	"focus/rollout"
)

// Error is a mistake of the model in a context operation. The model reads the message.
type Error struct{ Message string }

func (e *Error) Error() string { return e.Message }

// IncompleteError reports that the policy wrote no usable notes for a compaction. Turns
// are the turns that it generated. They are recorded and can be used for training.
type IncompleteError struct {
	Turns   []*rollout.Turn
	Reasons []string
	// Truncated says that the window or a limit of tokens is the cause. The rollout is then
	// marked as truncated.
	Truncated bool
	// Stop says why [Compaction.Ask] has got no reply. It is empty for other errors.
	Stop rollout.StopReason
}

func (e *IncompleteError) Error() string {
	return "compaction produced no usable notes: " + strings.Join(e.Reasons, "; ")
}
