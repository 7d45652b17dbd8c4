package method

import (
	"unicode/utf8"

	"focus/rollout"
)

// moreOfOpenReply returns the content and the reasoning that s adds to its parent, if s adds one segment to an
// unfinished reply and nothing else. Otherwise it returns nil, and the caller must compare the two episodes. It is a
// shortcut, because that comparison for each segment takes a time that grows with the square of the reply.
func moreOfOpenReply(parent, s *rollout.State) []string {
	if s.Len() != parent.Len()+1 || !endsInOpenReply(parent) || !endsInOpenReply(s) {
		return nil
	}
	last, t := parent.Last(), s.Last()
	// If a context manager has shortened the reply, its earlier part was decoded anew, so the segment does more than
	// append.
	if t.Reply.Earlier != last.Reply {
		return nil
	}
	// An episode uses the same test to tell a further segment from a new reply.
	if last.Finish == rollout.FinishStop || t.PrefixLen != last.Context.Len() || !t.Context.HasPrefix(last.Context) {
		return nil
	}
	m := t.Reply
	if len(m.ToolCalls) > 0 || m.Content == "" && m.Reasoning == "" {
		return nil
	}
	// The border of a segment can cut a UTF-8 character. JSON would replace its parts, although the whole reply has
	// that character.
	if !utf8.ValidString(m.Content) || !utf8.ValidString(m.Reasoning) {
		return nil
	}
	return []string{m.Content, m.Reasoning}
}

// endsInOpenReply reports whether the last message of the episode is an unfinished reply of the built-in agent loop
// that has at least two segments.
func endsInOpenReply(s *rollout.State) bool {
	t := s.Last()
	if t == nil || t.Tag != rollout.TagTask || t.Conversation != nil || !t.LeavesReplyOpen() {
		return false
	}
	if t.Reply == nil || t.Reply.Earlier == nil || t.Reply.Role != rollout.RoleAssistant {
		return false
	}
	return s.Settled == nil && len(t.Transition.Observations) == 0 && len(s.Appended()) == 0
}
