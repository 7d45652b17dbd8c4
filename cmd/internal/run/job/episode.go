package job

import (
	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/method"
	contexts "focus/context"
)

// traceOf says what a context manager leaves in prompts, so that rewards get their ids without it.
func traceOf(m contexts.Manager) (trace engine.ManagerTrace) {
	for _, each := range contexts.Members(m) {
		switch each.Manager.(type) {
		case nil, contexts.AppendOnly, contexts.Segments, contexts.KeepRecent, *contexts.MaskObservations, *contexts.Summarize, *contexts.PrefixSummary,
			*contexts.AppendOnly, *contexts.Segments, *contexts.KeepRecent:
			// Between two rewrites, these only append. A manager of a user may add a reminder, or shorten a result.
		default:
			trace.Edits = trace.Edits || !method.OnlyRewrites(each.Manager)
		}
	}
	if s, ok := m.(contexts.Schemer); ok {
		trace.Tools = len(s.Schemas())
	}
	return trace
}
