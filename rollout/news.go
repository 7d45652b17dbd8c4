package rollout

import (
	"slices"
	"strings"
)

// This file finds out what an agent observed after a reply. An agent program does not report observations, so they are
// read from the new messages of its next request.

// observe sets the observations of the conversation's newest reply to the new messages of the next request, except for
// messages with notes.
func (th *thread) observe(request List[Message]) {
	th.last.Observations = slices.DeleteFunc(slices.Clone(th.messagesAfterReply(request)), func(m Message) bool { return hasMessage(th.notes, m) })
}

// observeAfterFold finds the observations of the newest reply in the first request after a fold. It also remembers
// which message of that request has the new notes.
func (th *thread) observeAfterFold(request List[Message]) {
	messages := request.From(0)
	at := th.placeOfNotes(messages)
	if at >= 0 {
		th.notes = append(th.notes, messages[at])
	}
	// Usually the request for the notes has already shown the observations. The new messages after the fold are then
	// only the program's frame around the notes, such as "Continue with the task."
	if len(th.last.Observations) > 0 {
		return
	}
	// If the agent program has reworded the notes, they look like an observation. So a request without the notes yields
	// observations only if it still has a reply for them to follow.
	if at >= 0 || slices.ContainsFunc(messages, isAssistant) {
		th.observe(request)
	}
}

// placeOfNotes returns the position of the message that shows the newest notes, or -1. Notes can quote an observation,
// which then looks like the notes too. So among the messages after the last reply, the last match counts as the notes.
func (th *thread) placeOfNotes(messages []Message) int {
	line := longestLine(th.last.Notes[len(th.last.Notes)-1])
	old := th.history.From(0)
	reply := lastReplyIn(messages, old)
	place := -1
	for at, m := range messages {
		isOld := hasMessage(old, m) && !hasMessage(th.notes, m)
		if m.Role == RoleTool || isOld || !strings.Contains(m.Content, line) {
			continue
		}
		if reply < 0 || at <= reply {
			return at
		}
		place = at
	}
	return place
}

// messagesAfterReply returns the messages of an agent program's request that came after the newest reply.
func (th *thread) messagesAfterReply(request List[Message]) []Message {
	if n := th.history.Len(); n > 0 && n <= request.Len() && sameMessage(request.At(n-1), th.last.Message) {
		// The agent program has only appended messages to its previous request and reply.
		if rest := request.From(n); !slices.ContainsFunc(rest, isSampled) {
			return rest
		}
	}
	messages := request.From(0)
	old := th.history.From(0)
	at := lastReplyIn(messages, old)
	rest := messages[at+1:]
	if at >= 0 && (sameMessage(messages[at], th.last.Message) || !hasMessage(old, messages[at])) {
		// The last assistant message of the request is the newest reply, which the program has moved or edited. All
		// that follows it is new, also if the agent was told the same before.
		return slices.Concat(textAddedTo(th.last.Message, messages[at]), rest)
	}
	if added, grown := afterQuotedReply(messages, old); grown && th.fold == nil {
		return added
	}
	// The request lacks the newest reply: the program went back, began again, or keeps no history.
	fresh := slices.DeleteFunc(slices.Clone(rest), func(m Message) bool { return hasMessage(old, m) })
	wentBack := at >= 0 && isSampled(messages[at])
	if len(fresh) > 0 || len(rest) == 0 || wentBack {
		return fresh
	}
	// An observation can repeat an earlier message, as when an agent walks into a wall and sees the same room again.
	// But the repeated task after a restart is no observation.
	isStep := len(messages) == len(old)-1 && th.fold == nil
	if newest := rest[len(rest)-1:]; isStep || !hasMessage(th.prompt, newest[0]) {
		return newest
	}
	return nil
}

// lastReplyIn returns the position of the last reply among the messages of a request, or -1. old is the previous
// request, followed by its reply.
func lastReplyIn(messages, old []Message) int {
	// If the messages before the reply are unchanged, the reply is still in its place, perhaps edited. The agent
	// program has written any later assistant message itself, such as a plan of smolagents.
	if at := len(old) - 1; at >= 0 && at < len(messages) && isAssistant(messages[at]) && slices.EqualFunc(messages[:at], old[:at], sameMessage) {
		return at
	}
	for at, m := range slices.Backward(messages) {
		if isAssistant(m) {
			return at
		}
	}
	return -1
}

// afterQuotedReply returns the observation of a program that keeps its whole history in the last message: "Q" becomes
// "Q Action: look Observation: a door". old is the request before, with its reply.
func afterQuotedReply(messages, old []Message) (observation []Message, grown bool) {
	n := len(messages)
	if n == 0 || n != len(old)-1 || len(messages[n-1].Pictures) > len(old[n-1].Pictures) {
		return nil, false
	}
	added, begins := strings.CutPrefix(messages[n-1].Content, old[n-1].Content)
	_, after, quotes := strings.Cut(added, strings.TrimSpace(old[n].Content))
	if !begins || !quotes || added == "" {
		return nil, false
	}
	return []Message{User(strings.TrimSpace(after))}, true
}

// textAddedTo returns the text that an agent program has appended to a reply, as a user message. An example is the
// second line of "Action: look\nObservation: a door".
func textAddedTo(reply, edited Message) []Message {
	own := strings.TrimSpace(reply.Content)
	added, extended := strings.CutPrefix(strings.TrimSpace(edited.Content), own)
	if !extended || added == "" || own == "" {
		return nil
	}
	return []Message{User(strings.TrimSpace(added))}
}

// longestLine returns the longest line of the notes of a fold. Notes are recognised in a later request by this line,
// because an agent program may indent or shorten them.
func longestLine(notes string) (longest string) {
	if _, inner, tagged := strings.Cut(notes, "<summary>"); tagged {
		notes, _, _ = strings.Cut(inner, "</summary>")
	}
	for line := range strings.Lines(notes) {
		line = strings.TrimSpace(line)
		if len(line) > len(longest) {
			longest = line
		}
	}
	return longest
}

func isAssistant(m Message) bool { return m.Role == RoleAssistant }

func isSampled(m Message) bool { return m.Sampled != nil }

func hasMessage(messages []Message, m Message) bool {
	return slices.ContainsFunc(messages, func(other Message) bool { return sameMessage(m, other) })
}

// sameMessage reports whether two messages have the same role, content and tool calls. It ignores the reasoning and the
// ids of calls, which agent programs often drop or change.
func sameMessage(a, b Message) bool {
	return a.Role == b.Role && a.SameContent(b) && slices.EqualFunc(a.ToolCalls, b.ToolCalls, func(x, y ToolCall) bool {
		return x.Name == y.Name && string(x.Arguments) == string(y.Arguments)
	})
}
