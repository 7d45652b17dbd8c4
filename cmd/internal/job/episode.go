package job

import (
	"focus/cmd/internal/engine"
	"focus/cmd/internal/job/method"
	contexts "focus/context"
)

// traceOf describes what a context manager adds to prompts or changes in them, so that rewards can get the token ids
// without these changes.
func traceOf(m contexts.Manager) (trace engine.ManagerTrace) {
	for _, each := range contexts.Members(m) {
		switch each.Manager.(type) {
		case nil, contexts.AppendOnly, contexts.Segments, contexts.KeepRecent, *contexts.MaskObservations, *contexts.Summarize, *contexts.PrefixSummary,
			*contexts.AppendOnly, *contexts.Segments, *contexts.KeepRecent:
			// Between two folds, these built-in managers only append to the conversation. A user's manager may add a
			// reminder, or shorten a tool result.
		default:
			trace.Edits = trace.Edits || !method.OnlyRewrites(each.Manager)
		}
	}
	if s, ok := contexts.As[contexts.Schemer](m); ok {
		trace.Tools = len(s.Schemas())
	}
	return trace
}
