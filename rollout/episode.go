package rollout

import (
	"cmp"
	"slices"
)

// Episode is what happened in a rollout: each reply as it was sampled, and each observation, in the order of time.
// Compaction, a chat template that rewrites the history, segments and branching change only what the model
// sees. They never change the episode of the same replies. Do not write to its slices.
type Episode struct {
	// Prompt has the messages before the first reply.
	Prompt []Message
	// Replies has the sampled replies and the given replies of a prefix. It also has the replies in which a sub-agent
	// of a context manager called the tools of the task. It lacks the notes of folds, and replies that an agent program
	// never used. The replies of an agent that is not trained stand last.
	Replies []Reply

	// answer is the turn of [State].Answer, or nil.
	answer *Turn
}

// Reply is one whole reply of an episode.
type Reply struct {
	Message
	// Number is the index by which [Transition].MistakeTurn names the reply. It is -1 if the reply cannot be named as a
	// mistake; see [Conversation].Aside.
	Number int
	// Agent is the name that an agent program gave to the author of the reply. It is empty without a program.
	Agent string
	// Before has the messages that precede the reply and are no observations, such as the request for a final answer.
	Before []Message
	// Observations are what the agent was told after the reply.
	Observations []Message
	// Notes are the summaries that the agent wrote in folds between this reply and its next one.
	Notes []string
	// Turns has the turn that sampled the reply, or one for each of its segments.
	Turns []*Turn
	// At is the position of the reply's first turn in the log of turns. It is negative for a given reply.
	At int
	// Extended says that an agent program sent this reply back as the prefill of its next request. The next reply
	// therefore contains it.
	Extended bool

	// prompt has the messages with which the conversation began. Only the first reply of a conversation has it.
	prompt []Message
}

// Episode derives the episode of the rollout from its log of turns.
func (s State) Episode() Episode {
	// Each conversation keeps a pointer to its newest reply, so the slice of replies must never grow
	// beyond its capacity.
	replies := make([]Reply, 0, len(s.Given)+s.Len())
	threads := map[threadID]*thread{}
	number := 0
	for _, placed := range s.inOrderOfTime() {
		t := placed.Turn
		th := threads[t.threadID()]
		if th == nil {
			th = &thread{}
			threads[t.threadID()] = th
		}
		switch {
		case t.Kind() == SubAgentAction:
			replies = append(replies, Reply{Number: number, Turns: []*Turn{t}, At: placed.at, prompt: s.Seed})
			number++
		case t.Tag != TagTask:
			th.addFold(t)
		case th.last != nil && t.isSegmentAfter(th.last.lastTurn()):
			th.last.Turns = append(th.last.Turns, t)
		default:
			replies = append(replies, Reply{Number: -1, Agent: t.AgentName(), Turns: []*Turn{t}, At: placed.at})
			r := &replies[len(replies)-1]
			if t.isNumbered() {
				r.Number = number
				number++
			}
			th.addReply(&s, r)
		}
	}
	for i := range replies {
		replies[i].readTurns()
	}
	if own := threads[threadID{}]; own != nil {
		own.end(&s)
	}
	if len(replies) == 0 {
		return Episode{Prompt: s.Seed}
	}
	e := Episode{Prompt: replies[0].prompt, Replies: replies}
	if s.Answer > 0 {
		e.answer = s.Live()
	}
	return e
}

// placedTurn is a turn with its position in the log.
type placedTurn struct {
	*Turn
	at int
}

// inOrderOfTime returns the turns of the episode in the order in which they happened. The log of an agent program has
// another order: one training sequence after the other.
func (s *State) inOrderOfTime() []placedTurn {
	turns := make([]placedTurn, 0, len(s.Given)+s.Len())
	for i, t := range s.log.AppendTo(slices.Clip(s.Given)) {
		if t.hadEffect() {
			turns = append(turns, placedTurn{t, i - len(s.Given)})
		}
	}
	slices.SortStableFunc(turns, func(a, b placedTurn) int { return cmp.Compare(a.round(), b.round()) })
	return turns
}

func (r *Reply) lastTurn() *Turn { return r.Turns[len(r.Turns)-1] }

// readTurns fills in the message and the observations of the reply from its last turn, if that turn has recorded them.
func (r *Reply) readTurns() {
	last := r.lastTurn()
	if last.Reply == nil {
		return
	}
	r.Message = last.Reply.Whole()
	if last.Transition != nil {
		r.Observations = last.Transition.Observations
	}
}

// Conversations splits the episode into one episode for each conversation, in the order of the log. Only an agent
// program has several conversations. A fold does not begin a new one.
func (e Episode) Conversations() []Episode {
	var all []Episode
	index := map[threadID]int{}
	for _, r := range e.Replies {
		id := r.Turns[0].threadID()
		if _, begun := index[id]; !begun {
			index[id] = len(all)
			all = append(all, Episode{Prompt: r.prompt})
		}
		own := &all[index[id]]
		own.Replies = append(own.Replies, r)
	}
	slices.SortFunc(all, func(a, b Episode) int { return cmp.Compare(a.Replies[0].At, b.Replies[0].At) })
	return all
}

// answerIndex returns the index of the answer among the replies, or -1. Unless an agent program has named it, the answer
// is the last reply of the main agent in the log.
func (e Episode) answerIndex() int {
	answer := -1
	for i := range e.Replies {
		r := &e.Replies[i]
		if r.Turns[0] == e.answer {
			return i
		}
		if (r.Turns[0].Main() || r.Turns[0].Kind() == SubAgentAction) && (answer < 0 || r.At > e.Replies[answer].At) {
			answer = i
		}
	}
	return answer
}

// Main returns the conversation that rewards read. It ends with the answer.
func (e Episode) Main() Episode {
	answer := e.answerIndex()
	if answer < 0 {
		return Episode{Prompt: e.Prompt}
	}
	id := e.Replies[answer].Turns[0].threadID()
	isOther := func(r Reply) bool { return r.Turns[0].threadID() != id }
	replies := e.Replies[:answer+1]
	if slices.ContainsFunc(replies, isOther) {
		replies = slices.DeleteFunc(slices.Clone(replies), isOther)
	}
	return Episode{Prompt: replies[0].prompt, Replies: replies, answer: e.answer}
}

// Completion returns all messages after the prompt.
func (e Episode) Completion() []Message {
	n := 0
	for i := range e.Replies {
		n += len(e.Replies[i].Before) + 1 + len(e.Replies[i].Observations)
	}
	messages := slices.Grow([]Message(nil), n)
	for _, r := range e.Replies {
		messages = append(messages, r.Before...)
		if !r.Extended {
			messages = append(messages, r.Message)
		}
		messages = append(messages, r.Observations...)
	}
	return messages
}

// Numbered returns the replies that can be named as a mistake. The index of each is its [Reply].Number.
func (e Episode) Numbered() []Reply {
	return slices.DeleteFunc(slices.Clone(e.Replies), func(r Reply) bool { return r.Number < 0 })
}
