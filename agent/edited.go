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
	open := unconfirmed{}
	for i := range messages {
		open.add(i, messages[i].Whole())
	}
	edited := map[int]rollout.Message{}
	// A fold keeps recent replies, so the walk seldom goes far back.
	for t := range s.History() {
		if len(open) == 0 {
			break
		}
		if t.Reply != nil && t.Reply.Earlier == nil {
			open.confirmBy(t.Reply, edited)
		}
	}
	// Some replies are only in the conversation and not in the log of turns, such as what is left of a reply after a
	// rewrite inside it. A reply whose ids are in the log is compared only with the log.
	open.remove(func(r placedReply) bool {
		_, isInLog := edited[r.position]
		return isInLog
	})
	before, _ := s.Conversation(version)
	for part := range before.Chunks() {
		for i := range part {
			open.confirmBy(&part[i], edited)
		}
	}
	messages = slices.Clone(messages)
	for i, m := range edited {
		m.Sampled = nil
		messages[i] = m
	}
	return messages
}

// placedReply is a reply with its position in a manager's messages.
type placedReply struct {
	position int
	message  *rollout.Message
}

// unconfirmed has the replies for which no equal original has been found, by the number of their sampled ids.
type unconfirmed map[int][]placedReply

func (u unconfirmed) add(position int, m rollout.Message) {
	if n := len(m.Sampled); n > 0 {
		u[n] = append(u[n], placedReply{position, &m})
	}
}

// confirmBy removes the replies that equal an original. One that has only its sampled ids is noted in edited, until
// another original confirms it.
func (u unconfirmed) confirmBy(original *rollout.Message, edited map[int]rollout.Message) {
	u.removeOfLength(len(original.Sampled), func(r placedReply) bool {
		if !slices.Equal(r.message.Sampled, original.Sampled) {
			return false
		}
		if !content.Same(*r.message, *original) {
			edited[r.position] = *r.message
			return false
		}
		delete(edited, r.position)
		return true
	})
}

func (u unconfirmed) remove(shouldRemove func(placedReply) bool) {
	for n := range u {
		u.removeOfLength(n, shouldRemove)
	}
}

func (u unconfirmed) removeOfLength(n int, shouldRemove func(placedReply) bool) {
	if left := slices.DeleteFunc(u[n], shouldRemove); len(left) > 0 {
		u[n] = left
	} else {
		delete(u, n)
	}
}
