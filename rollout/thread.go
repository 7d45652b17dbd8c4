package rollout

import (
	"slices"
	"strings"
)

// thread follows one conversation while an [Episode] is derived.
//
// The agent's loop records each reply and its observations in the turn. A program only shows them in its next
// request, among old messages that it may have dropped, changed or summarised. Most of this file finds them there.
type thread struct {
	prompt []Message
	// last is the newest reply, and history the messages of its request followed by that reply.
	last    *Reply
	history List[Message]
	// fold is the newest turn of an accepted fold since that reply, or nil.
	fold *Turn
}

// addReply makes r, which has its first turn, the newest reply.
func (th *thread) addReply(s *State, r *Reply) {
	t := r.Turns[0]
	if t.Reply == nil {
		th.readHistory(s, r)
	} else {
		r.Before = t.Before
		th.prompt = s.Seed
	}
	if th.last == nil {
		r.prompt = th.prompt
	}
	th.last = r
	th.fold = nil
}

// readHistory takes a reply, and what came before it, from the conversation that it ends.
func (th *thread) readHistory(s *State, r *Reply) {
	t := r.Turns[0]
	history := th.historyOf(s, t)
	if history.Len() == 0 {
		r.Role = RoleAssistant // the player keeps no messages
		th.prompt = s.Seed
		return
	}
	request := history.Truncate(history.Len() - 1)
	r.Message = history.At(request.Len())
	switch {
	case th.last == nil:
		messages := request.AppendTo(nil)
		end := min(len(s.Seed), len(messages))
		if t.Conversation != nil {
			end = promptLen(messages)
		}
		th.prompt = messages[:end:end]
		r.Before = messages[end:]
	case t.Conversation == nil && t.ContextVersion != th.last.lastTurn().ContextVersion:
		th.last.Observations = th.restIn(s)
	case history.Len() == th.history.Len() && r.extends(th.last):
		th.last.Extended = true
	case th.fold == nil:
		th.last.Observations = th.news(request)
	case len(th.last.Observations) == 0:
		// Usually the request for the notes has shown the observations. Then all that is new here is the
		// program's frame around the notes, such as "Continue with the task."
		th.last.Observations = th.newsAfterFold(request)
	}
	th.history = history
}

// historyOf returns the messages up to the reply of t.
func (th *thread) historyOf(s *State, t *Turn) List[Message] {
	if t.Conversation != nil {
		return t.Conversation.Messages
	}
	// A player with a loop of its own keeps them in the state, and need not say which of them is the reply.
	all, _ := s.Conversation(t.ContextVersion)
	if t.Covers > 0 {
		return all.Truncate(min(t.Covers, all.Len()))
	}
	from := len(s.Seed)
	if th.last != nil && th.last.lastTurn().ContextVersion == t.ContextVersion {
		from = th.history.Len()
	}
	at := slices.IndexFunc(all.From(min(from, all.Len())), isAssistant)
	if at < 0 {
		return List[Message]{}
	}
	return all.Truncate(from + at + 1)
}

// restIn returns what follows the newest reply in the conversation that the state has of its context version.
func (th *thread) restIn(s *State) []Message {
	all, _ := s.Conversation(th.last.lastTurn().ContextVersion)
	return all.From(min(th.history.Len(), all.Len()))
}

// promptLen returns how many messages of a first request are the prompt. The assistant messages of a few-shot
// example belong to it, but not the replies of an agent that has handed its conversation over.
func promptLen(request []Message) int {
	if at := slices.IndexFunc(request, isSampled); at >= 0 {
		return at
	}
	return len(request)
}

// extends reports whether the request of r had an earlier reply as its prefill.
func (r *Reply) extends(earlier *Reply) bool {
	t := r.Turns[0]
	prefill := len(r.Sampled) - (t.Context.Len() - t.PrefixLen)
	ownPrefill := len(earlier.Sampled) - len(earlier.Turns[0].Sampled())
	// Steps that all have the prefill "Move:" can have equal replies too.
	return prefill > max(0, ownPrefill) && strings.HasPrefix(r.Content, strings.TrimSpace(earlier.Content))
}

// addFold keeps the notes of a fold, and the observations that only its request shows.
func (th *thread) addFold(t *Turn) {
	if th.last == nil {
		return
	}
	notes := t.Reply
	if notes == nil && t.Conversation != nil && t.Conversation.Messages.Len() > 1 {
		history := t.Conversation.Messages
		notes = new(history.At(history.Len() - 1))
		th.readFoldRequest(history.Truncate(history.Len() - 1))
	}
	if !t.Accepted || notes == nil {
		return
	}
	// A fold can take several turns, and the last one has the notes.
	if th.fold != nil && th.fold.ContextVersion == t.ContextVersion {
		th.last.Notes = th.last.Notes[:len(th.last.Notes)-1]
	}
	th.last.Notes = append(th.last.Notes, notes.Content)
	th.fold = t
}

func (th *thread) readFoldRequest(request List[Message]) {
	if request.At(request.Len()-1).Role != RoleTool {
		request = request.Truncate(request.Len() - 1) // it asks for the notes
	}
	// Without a reply, the request retells the conversation, and no message of it is an observation.
	if th.fold == nil && slices.ContainsFunc(request.From(0), isAssistant) {
		th.last.Observations = th.news(request)
	}
}

// news returns the messages of a request that came after the newest reply.
func (th *thread) news(request List[Message]) []Message {
	if n := th.history.Len(); n > 0 && n <= request.Len() && sameMessage(request.At(n-1), th.last.Message) {
		// The program has only appended.
		if rest := request.From(n); !slices.ContainsFunc(rest, isSampled) {
			return rest
		}
	}
	messages := request.From(0)
	old := th.history.From(0)
	at := lastReplyIn(messages, old)
	rest := messages[at+1:]
	if at >= 0 && (sameMessage(messages[at], th.last.Message) || !hasMessage(old, messages[at])) {
		// That is the newest reply, moved or edited. What follows is new, also if the agent was told the same before.
		return slices.Concat(textAddedTo(th.last.Message, messages[at]), rest)
	}
	if added, grown := afterQuotedReply(messages, old); grown {
		return added
	}
	// The request lacks the newest reply: the program went back, began again, or keeps no history.
	fresh := slices.DeleteFunc(slices.Clone(rest), func(m Message) bool { return hasMessage(old, m) })
	wentBack := at >= 0 && isSampled(messages[at])
	if len(fresh) > 0 || len(rest) == 0 || wentBack {
		return fresh
	}
	// An agent that walks into a wall sees the same room again. But the task alone is no observation after a restart.
	isStep := len(messages) == len(old)-1
	if newest := rest[len(rest)-1:]; isStep || !hasMessage(th.prompt, newest[0]) {
		return newest
	}
	return nil
}

// lastReplyIn returns the position of the last reply in a request, or -1. old is the request before, with its reply.
func lastReplyIn(messages, old []Message) int {
	// The program has edited the reply in its place. A later assistant message is its own, such as a plan of smolagents.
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

// newsAfterFold is news for a request that has the notes.
func (th *thread) newsAfterFold(request List[Message]) []Message {
	line := longestLine(th.last.Notes[len(th.last.Notes)-1])
	hasNotes := func(m Message) bool { return m.Role != RoleTool && strings.Contains(m.Content, line) }
	messages := request.From(0)
	// The program has put the notes into other words, so nothing tells them from an observation.
	if !slices.ContainsFunc(messages, hasNotes) && !slices.ContainsFunc(messages, isSampled) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(th.news(request)), hasNotes)
}

// end adds what the state has beyond the last turn.
func (th *thread) end(s *State) {
	if th.last == nil {
		return
	}
	r := th.last
	switch t := r.lastTurn(); {
	case t.Reply != nil:
		r.Observations = append(slices.Clip(r.Observations), s.Appended()...)
	case t.Conversation == nil && th.history.Len() > 0:
		r.Observations = th.restIn(s)
	}
	if s.Settled == nil {
		return
	}
	// A limit has ended the reply between two segments. Its unfinished reasoning is no answer.
	if chunk, ok := s.Settled.Action.(TokenChunk); ok && chunk.Final {
		r.Content = chunk.Reply
		r.Reasoning = chunk.Reasoning
	}
}

// textAddedTo returns what a program has written behind a reply, as in "Action: look\nObservation: a door".
func textAddedTo(reply, edited Message) []Message {
	own := strings.TrimSpace(reply.Content)
	added, extended := strings.CutPrefix(strings.TrimSpace(edited.Content), own)
	if !extended || added == "" || own == "" {
		return nil
	}
	return []Message{User(strings.TrimSpace(added))}
}

// longestLine returns the line by which notes are recognised, because a program may indent or shorten them.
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

// sameMessage does not compare the reasoning and the ids of calls, which programs often drop or change.
func sameMessage(a, b Message) bool {
	return a.Role == b.Role && a.SameContent(b) && slices.EqualFunc(a.ToolCalls, b.ToolCalls, func(x, y ToolCall) bool {
		return x.Name == y.Name && string(x.Arguments) == string(y.Arguments)
	})
}
