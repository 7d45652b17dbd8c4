package rollout

import "maps"

// Rewrite is the effect of one compaction, or of the context tools in one reply.
type Rewrite struct {
	// Effect is a short name for the change, such as "summarised", "masked" or "dropped".
	Effect string
	// Reason says why the context manager was called: "threshold", "overflow", "manual" or "again". It is empty if the
	// model rewrote the context with a tool.
	Reason string
	// Manager is the position of the context manager in its list, or [ByModel].
	Manager int
	// At counts the turns that came before the new context: the given turns, and the turns of the log
	// including the fold's own.
	At int
	// Before and After are the lengths of the old and the new context in tokens. After is 0 if the chat template
	// refuses the new one.
	Before, After int
	// TokenLimit is the longest new context, in tokens, at which the manager's trigger on tokens does not fire again.
	// It is 0 without such a trigger.
	TokenLimit int
	// Kept counts the last old messages that stay word for word, without tool results. Lasting is the number of tokens
	// in the rest of the new context, such as the task and the notes. Both are measured only for a trigger on tokens,
	// and only if [Rewrite.FreedNothing] is true.
	Kept, Lasting int
	// Notes says that the policy has written notes for this rewrite. Cut says that a limit has truncated the notes.
	Notes, Cut bool
	// ChangedSession says that the manager has changed the environment's state or workspace in a way that a replay
	// cannot repeat.
	ChangedSession bool
}

// ByModel is the Manager of a [Rewrite] that the model has made with context tools.
const ByModel = -1

// FreedNothing reports whether the context is as long as before, or is still above TokenLimit after notes.
// A sliding window may stay above its trigger, because it samples nothing.
func (r Rewrite) FreedNothing() bool {
	return r.After >= r.Before || r.Notes && r.TokenLimit > 0 && r.After > r.TokenLimit
}

// ContextData returns what a context manager has kept under a key, or nil.
func (s State) ContextData(key string) any { return s.contextData[key] }

// WithContextData keeps a value of a context manager. Branches share the value of their checkpoint, so it must
// never change: keep a changed copy instead.
func (s State) WithContextData(key string, value any) State {
	data := make(map[string]any, len(s.contextData)+1)
	maps.Copy(data, s.contextData)
	data[key] = value
	s.contextData = data
	return s
}
