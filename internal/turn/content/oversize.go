package content

import "focus/rollout"

// ExceedsTokens reports whether a beginning of the messages already has more tokens than limit. Its cost depends on
// the limit, and not on their length. count renders messages, and returns 0 if it cannot. After false the messages
// can still be too long, so the caller must count all of them.
func ExceedsTokens(messages []rollout.Message, limit int, count func([]rollout.Message) int) bool {
	size := 0
	for _, m := range messages {
		size += len(m.Content)
	}
	// The last word of a beginning can have more tokens than it has in the whole text.
	const margin = 256
	// The first try keeps 6 bytes for each token, and each further one four times as many. A beginning
	// of half the text or more would save too little, so it is not tried.
	for keep := 6 * (limit + margin); limit > 0 && 2*keep < size; keep *= 4 {
		if count(beginning(messages, keep)) > limit+margin {
			return true
		}
	}
	return false
}

// beginning returns the first bytes of a conversation. Each reply counts as one character, because
// templates leave out parts of earlier replies, such as their reasoning.
func beginning(messages []rollout.Message, keep int) (out []rollout.Message) {
	for _, m := range messages {
		if m.Role == rollout.RoleAssistant {
			out = append(out, rollout.Message{Role: m.Role, Content: "-", ToolCalls: m.ToolCalls})
			continue
		}
		m.Content = m.Content[:min(max(keep, 1), len(m.Content))]
		m.Pictures = nil // to count them, a server would be asked about each size
		out = append(out, m)
		keep -= len(m.Content)
		if keep <= 0 && m.Role != rollout.RoleSystem {
			break
		}
	}
	return out
}
