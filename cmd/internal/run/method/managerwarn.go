package method

import (
	contexts "focus/context"
	"focus/internal/notice"
)

// managersIn returns those in Python.
func managersIn(list contexts.Manager) (all []*manager) {
	for _, member := range contexts.Members(list) {
		if m, ok := member.Manager.(*manager); ok {
			all = append(all, m)
		}
	}
	return all
}

// WarnOfOpenReplies warns of each manager that is called between segments only by a guess, or has no segments.
func WarnOfOpenReplies(list contexts.Manager) {
	_, hasSegments := contexts.SegmentationOf(list)
	for _, m := range managersIn(list) {
		switch {
		case !m.defined.InReply:
		case !hasSegments:
			m.warn(notice.MethodIgnored, "c.open_ids and c.open_text are always empty, because the job does not cut its replies. "+
				"Add {kind: segments, tokens: N} to the list `context`")
		case !m.defined.Declared:
			m.warn(notice.MethodGuessed, "`compact` is also called between segments, because its code names `open_ids` or `open_text`. "+
				"Declare that with `reads_open_reply = True` beside it, or prevent it with False")
		}
	}
}

// ManagerWithLimit returns the path of a manager in Python that limits each reply to so many tokens, or "".
func ManagerWithLimit(list contexts.Manager, tokens int) string {
	for _, m := range managersIn(list) {
		if tokens > 0 && m.defined.MaxTokens == tokens {
			return m.path
		}
	}
	return ""
}
