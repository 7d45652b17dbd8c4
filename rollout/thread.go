package rollout

import (
	"slices"
	"strings"
)

// thread follows one conversation while an [Episode] is derived.
//
// The agent's loop records each reply and its observations in the turn. A program only shows them in its next
// request, among old messages that it may have dropped, changed or summarised. news.go finds them there.
type thread struct {
	prompt []Message
	// last is the newest reply of the conversation. history has the messages of its request, followed by that reply.
	last    *Reply
	history List[Message]
	// noted is the newest turn of an accepted fold since the newest reply, or nil. fold is the newest of those that
	// an agent program has made itself. The notes of a context manager are in no history.
	noted, fold *Turn
	// notes has the messages in which the agent program has shown the notes of its folds to the model.
	notes []Message
}

// addReply makes r the newest reply of the conversation. r must already have its first turn.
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
	th.noted = nil
}

// readHistory fills in a reply whose turn has not recorded its message. It reads the reply, and the observations of the
// previous reply, from the messages of the conversation.
func (th *thread) readHistory(s *State, r *Reply) {
	t := r.Turns[0]
	history := th.historyOf(s, t)
	if history.Len() == 0 {
		// An agent loop that keeps no messages leaves the reply empty.
		r.Role = RoleAssistant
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
		th.observe(request)
	default:
		th.observeAfterFold(request)
	}
	th.history = history
}

// historyOf returns the messages of a turn's conversation, up to and including the turn's reply.
func (th *thread) historyOf(s *State, t *Turn) List[Message] {
	if t.Conversation != nil {
		return t.Conversation.Messages
	}
	// A user's own agent loop keeps the messages in the rollout's state, and need not say which message is the reply.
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

// restIn returns the messages that follow the newest reply in the state's conversation, before the next
// fold rewrote it.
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

// extends reports whether the reply was requested with an earlier reply as its prefill.
func (r *Reply) extends(earlier *Reply) bool {
	t := r.Turns[0]
	prefill := len(r.Sampled) - (t.Context.Len() - t.PrefixLen)
	ownPrefill := len(earlier.Sampled) - len(earlier.Turns[0].Sampled())
	// Equal text alone does not show that one reply extends another: replies that all have the prefill "Move:" can be
	// equal too. So the prefill must be longer than the earlier reply's own.
	return prefill > max(0, ownPrefill) && strings.HasPrefix(r.Content, strings.TrimSpace(earlier.Content))
}

// addFold adds the notes of a fold to the newest reply. It also adds the observations that only the
// request for the notes shows.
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
	isKept := t.Notes == NotesKept || t.Notes == NotesUnmarked && t.Accepted
	if !isKept || notes == nil {
		return
	}
	// A fold can take several turns. If none is marked as the notes, the last turn counts as the notes.
	if t.Notes == NotesUnmarked && th.noted != nil && th.noted.ContextVersion == t.ContextVersion {
		th.last.Notes = th.last.Notes[:len(th.last.Notes)-1]
	}
	th.last.Notes = append(th.last.Notes, notes.Content)
	th.noted = t
	if t.Fold == nil {
		th.fold = t
	}
}

func (th *thread) readFoldRequest(request List[Message]) {
	if request.At(request.Len()-1).Role != RoleTool {
		// The last message asks for the notes, so it is no observation.
		request = request.Truncate(request.Len() - 1)
	}
	// A request for notes that has no assistant message retells the conversation, so none of its messages
	// is an observation.
	if th.fold == nil && slices.ContainsFunc(request.From(0), isAssistant) {
		th.observe(request)
	}
}

// end completes the last reply of the conversation with what only the final state has: the last observations, and the
// parsed text of a reply that a limit has ended.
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
