package method

import (
	contexts "focus/context"
	"focus/internal/fault/notice"
)

// managersIn returns the context managers of a list that are written in Python.
func managersIn(list contexts.Manager) (all []*manager) {
	for _, member := range contexts.Members(list) {
		if m, ok := member.Manager.(*manager); ok {
			all = append(all, m)
		}
	}
	return all
}

// WarnOfOpenReplies warns about each Python manager that reads the unfinished reply, if the job has no segments. If
// it has some, and only the code suggests that the manager reads the reply, the warning stops the job.
func WarnOfOpenReplies(list contexts.Manager) {
	_, hasSegments := contexts.SegmentationOf(list)
	for _, m := range managersIn(list) {
		switch {
		case !m.defined.InReply:
		case !hasSegments:
			m.warn(notice.MethodIgnored, "c.open_ids and c.open_text are always empty, because the job does not cut its replies. "+
				"Add {kind: segments, tokens: N} to the list `context`")
		case !m.defined.Declared:
			m.warn(notice.MethodGuessed, "the code names `open_ids` or `open_text`, and does not say whether `compact` is also called between segments. "+
				"Write `reads_open_reply = True` beside it, or False to have it called only between replies")
		}
	}
}

// ManagerWithLimit returns the path of a Python context manager whose max_tokens equals tokens, or "" if there is none.
func ManagerWithLimit(list contexts.Manager, tokens int) string {
	for _, m := range managersIn(list) {
		if tokens > 0 && m.defined.MaxTokens == tokens {
			return m.path
		}
	}
	return ""
}
