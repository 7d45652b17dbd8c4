package agent

import (
	"slices"

	"focus/internal/turn/content"
	"focus/rollout"
)

// editable gives messages their own lists of calls and pictures. A manager that edits one in place would otherwise
// change the episode, and the context of other branches.
func editable(messages []rollout.Message) []rollout.Message {
	for i := range messages {
		m := &messages[i]
		m.ToolCalls = slices.Clone(m.ToolCalls)
		m.Pictures = slices.Clone(m.Pictures)
	}
	return messages
}

// withoutEditedIDs returns a copy of a context manager's messages in which each edited reply has lost its sampled ids.
// A renderer trusts those ids, so the model would still read the reasoning that the manager has cleared. version is the
// context version from which the manager has made the messages.
func withoutEditedIDs(messages []rollout.Message, s *rollout.State, version int) []rollout.Message {
	sampled := originals{}
	for t := range s.History() {
		if t.Reply != nil && t.Reply.Earlier == nil {
			sampled.add(t.Reply)
		}
	}
	// Some replies are only in the conversation and not in the log of turns, such as what is left of a reply after a
	// rewrite inside it.
	shown := originals{}
	before, _ := s.Conversation(version)
	for part := range before.Chunks() {
		for i := range part {
			shown.add(&part[i])
		}
	}
	messages = slices.Clone(messages)
	for i := range messages {
		m := messages[i].Whole()
		known, same := sampled.compare(&m)
		if !known {
			known, same = shown.compare(&m)
		}
		if known && !same {
			m.Sampled = nil
			messages[i] = m
		}
	}
	return messages
}

// originals indexes unedited replies by the number of their sampled ids.
type originals map[int][]*rollout.Message

func (o originals) add(m *rollout.Message) {
	if n := len(m.Sampled); n > 0 {
		o[n] = append(o[n], m)
	}
}

// compare reports whether an unedited reply has the same sampled ids as a message, and whether it also
// has the same content.
func (o originals) compare(m *rollout.Message) (known, same bool) {
	for _, other := range o[len(m.Sampled)] {
		if !slices.Equal(m.Sampled, other.Sampled) {
			continue
		}
		if content.Same(*m, *other) {
			return true, true
		}
		known = true
	}
	return known, false
}
