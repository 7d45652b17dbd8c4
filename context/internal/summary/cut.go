package summary

import (
	"slices"
	"strings"

	"focus/rollout"
)

// View is a conversation as a list of entries. Each entry has the messages that it adds
// to the context. The seed is left out.
type View struct {
	// Head is true when the first entry is a summary of earlier messages.
	Head    bool
	Entries [][]rollout.Message
}

// ViewOf returns the view of a live conversation, with one entry per message after the
// seed. At version 0 the conversation was never compacted, so it has no summary.
func ViewOf(seed, messages []rollout.Message, version int) View {
	var v View
	for _, m := range messages[min(len(seed), len(messages)):] {
		v.Entries = append(v.Entries, []rollout.Message{m})
	}
	v.Head = version > 0 && len(v.Entries) > 0 && isSummary(v.Entries[0][0])
	return v
}

// isSummary reports whether a compaction wrote the message.
func isSummary(m rollout.Message) bool {
	return m.Role == rollout.RoleUser && m.Sampled == nil && strings.HasPrefix(m.Content, Prefix) && strings.HasSuffix(m.Content, Suffix)
}

// SelectCut returns the first entry that stays, and false when there is nothing to
// summarise before it.
//
// It walks back from the end until it has passed keepRecent tokens, and cuts at
// the next allowed place after that. If there is none, it takes the last allowed place
// before. A cut is allowed before a user or an assistant message, but not between a call
// and its results.
func SelectCut(v View, keepRecent int, tokens func(rollout.Message) int) (int, bool) {
	first := 0
	if v.Head {
		first = 1
	}
	kept := 0
	for i := len(v.Entries) - 1; i >= first; i-- {
		for _, m := range v.Entries[i] {
			kept += tokens(m)
		}
		if kept < keepRecent {
			continue
		}
		cut, ok := legalCut(v.Entries, first, i)
		if !ok {
			return 0, false
		}
		for _, messages := range v.Entries[first:max(first, cut)] {
			if len(messages) > 0 {
				return cut, true
			}
		}
		return 0, false
	}
	return 0, false
}

// legalCut returns the first allowed cut at or after from, or else the last one before
// it.
func legalCut(entries [][]rollout.Message, first, from int) (int, bool) {
	for i := from; i < len(entries); i++ {
		if legal(entries, i) {
			return i, true
		}
	}
	for i := from - 1; i >= first; i-- {
		if legal(entries, i) {
			return i, true
		}
	}
	return 0, false
}

// legal reports whether a cut before entry i is allowed.
func legal(entries [][]rollout.Message, i int) bool {
	if len(entries[i]) == 0 {
		return false
	}
	switch entries[i][0].Role {
	case rollout.RoleAssistant:
		return true
	case rollout.RoleUser:
	default:
		return false
	}
	calls := callsBefore(entries, i)
	if len(calls) == 0 {
		return true
	}
	for j := i; j < len(entries); j++ {
		for k, m := range entries[j] {
			if m.Role == rollout.RoleAssistant && (j > i || k > 0) {
				return true
			}
			if m.Role == rollout.RoleTool && calls[m.ToolCallID] {
				return false
			}
		}
	}
	return true
}

// callsBefore returns the call ids of the last assistant message before entry i.
func callsBefore(entries [][]rollout.Message, i int) map[string]bool {
	for j := i - 1; j >= 0; j-- {
		for _, m := range slices.Backward(entries[j]) {
			if m.Role == rollout.RoleAssistant {
				calls := map[string]bool{}
				for _, c := range m.ToolCalls {
					calls[c.ID] = true
				}
				return calls
			}
		}
	}
	return nil
}

// Summarized returns the messages before a cut, each tool result after its call.
func Summarized(v View, cut int) []rollout.Message {
	var out []rollout.Message
	for _, messages := range v.Entries[:cut] {
		out = append(out, messages...)
	}
	return OrderToolResults(out)
}
