package foldcheck

import (
	"slices"

	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// LostTask reports whether a context manager has left a conversation without a single phrase of the task. A manager
// that puts the task into a prompt of its own has not lost it.
func LostTask(s *rollout.State) bool {
	var task []string
	for _, m := range s.Seed {
		if m.Role == rollout.RoleUser && !isBlank(m.Content) {
			task = append(task, m.Content)
		}
	}
	if len(task) == 0 || s.Rewrites.Len() == 0 {
		return false
	}
	if slices.ContainsFunc(slices.Collect(s.Turns()), isOfProgram) {
		return programLostTask(s, task)
	}
	for version := 1; version <= s.ContextVersion; version++ {
		conversation, _ := s.Conversation(version)
		if hasMessage(conversation, task) {
			continue
		}
		// Only the first such conversation and the last one are read, because a reader of a long text has a thousand.
		return !quotes(conversation, task) || !hasMessage(s.Messages, task) && !quotes(s.Messages, task)
	}
	return false
}

func isOfProgram(t *rollout.Turn) bool { return t.Tag == rollout.TagTask && t.Conversation != nil }

// programLostTask is [LostTask] for the last turn of a program's main agent. A program may drop the task itself.
func programLostTask(s *rollout.State, task []string) bool {
	for t := range s.Backward() {
		if t.IsReply() {
			shown := t.Conversation.Shown
			return shown.Len() > 0 && hasMessage(t.Conversation.Messages, task) && !hasMessage(shown, task) && !quotes(shown, task)
		}
	}
	return false
}

func hasMessage(conversation rollout.List[rollout.Message], texts []string) bool {
	for i := range conversation.Len() {
		if slices.Contains(texts, conversation.At(i).Content) {
			return true
		}
	}
	return false
}

func quotes(conversation rollout.List[rollout.Message], texts []string) bool {
	var words []string
	for _, m := range conversation.All() {
		words = append(words, foldnotes.Words(m.Content)...)
	}
	return slices.Contains(copiedFrom(words, texts), true)
}
