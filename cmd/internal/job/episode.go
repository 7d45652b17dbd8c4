package job

import (
	"focus/agent/batch"
	"focus/cmd/internal/job/method"
	contexts "focus/context"
)

// traceOf describes what a context manager adds to prompts or changes in them, so that rewards can get the token ids
// without these changes.
func traceOf(m contexts.Manager) (trace batch.ManagerTrace) {
	for _, each := range contexts.Members(m) {
		if !each.OnlyAppends() && !method.OnlyRewrites(each.Manager) {
			trace.Edits = true
		}
	}
	if s, ok := contexts.As[contexts.Schemer](m); ok {
		trace.Tools = len(s.Schemas())
	}
	return trace
}
