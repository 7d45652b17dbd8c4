package foldnotes

import (
	"slices"

	"focus/rollout"
)

// Added returns the texts in the conversation of s that come from a context manager, and not from the task, a reply
// to the task or an observation.
func Added(s *rollout.State) (texts []string) {
	// A manager in Go need not mark its messages, so the others are looked up in the log.
	var unknown []string
	for _, m := range s.Messages.All() {
		isEmptyNotes := m.Content == "" && m.Role == rollout.RoleUser && len(m.Pictures) == 0
		if m.Summary || isEmptyNotes {
			texts = append(texts, m.Content)
		} else if !m.Masked && m.Content != "" {
			unknown = append(unknown, m.Content)
		}
	}
	unknown = without(unknown, s.Seed...)
	for _, t := range s.Given {
		unknown = withoutTurn(unknown, t)
	}
	for t := range s.Backward() {
		if len(unknown) == 0 {
			break
		}
		unknown = withoutTurn(unknown, t)
	}
	return append(texts, unknown...)
}

func withoutTurn(texts []string, t *rollout.Turn) []string {
	if t.Tag != rollout.TagTask {
		return texts
	}
	if t.Reply != nil && !t.LeavesReplyOpen() {
		texts = without(texts, t.Reply.Whole())
	}
	// The result of a manager's tool can be the notes.
	if t.Transition != nil && !t.Transition.ByManager {
		texts = without(texts, t.Transition.Observations...)
	}
	return texts
}

func without(texts []string, messages ...rollout.Message) []string {
	for _, m := range messages {
		texts = slices.DeleteFunc(texts, func(text string) bool { return text == m.Content })
	}
	return texts
}
