package agent

import (
	"cmp"
	"maps"
	"slices"

	"focus/internal/turn/replytext"
	"focus/rollout"
)

// record appends a turn to the log after [step.act], together with all that its action has changed: the questions of
// the manager's tools, a rewrite of the conversation, and the list of tools.
func (st *step) record(reply *Taken, effects sideEffects) error {
	a, s := st.agent, st.state
	t := reply.Turn
	*s = s.WithTurn(t)
	if err := st.appendAsked(effects.asked, t); err != nil {
		return err
	}
	if s.ContextVersion > t.ContextVersion {
		s.Messages = rollout.List[rollout.Message]{}.Append(withoutEditedIDs(s.Messages.AppendTo(nil), s, t.ContextVersion)...)
		st.recordRewrite(rollout.Rewrite{Effect: effects.rewrite, Manager: rollout.ByModel, Before: t.Context.Len()})
	}
	if effects.asked != nil {
		a.takeTools(s, effects.asked.Turns...)
	}
	a.takeTools(s, t)
	// A chunk of a move is free, unless the game has answered it. The limit ends one that the manager never continues.
	if a.segments != nil && t.LeavesReplyOpen() && len(t.Transition.Observations) == 0 && sampledInReply(s) < st.maxTokens {
		s.FreeSteps++
	}
	countDropped(s, reply.Dropped)
	return nil
}

// countDropped counts the ids that were sampled after a stop string. Branches share the counts of their checkpoint.
func countDropped(s *rollout.State, n int) {
	if n == 0 {
		return
	}
	counts := map[string]int{}
	maps.Copy(counts, s.Counts)
	counts[replytext.CountAfterStop] += n
	s.Counts = counts
}

// hold appends a segment of a reply that goes on. Only the log of turns shows the segment: the context manager and the
// environment get the reply when it is whole.
func (st *step) hold(taken *Taken) {
	s, t := st.stateToAnswer(), taken.Turn
	t.Before = s.Appended()
	t.Tools = st.agent.toolsIn(s)
	t.Reply = new(taken.Message)
	if st.open {
		t.Reply.Earlier = st.earlierSegments()
		s.Messages = s.Messages.Truncate(s.Messages.Len() - 1)
	}
	shown := *t.Reply
	if st.reply.shown != nil {
		shown = st.agent.unparsed(t.Sampled())
		shown.Earlier = st.reply.shown
	}
	s.Messages = s.Messages.Append(shown)
	s.FreeSteps++
	countDropped(s, taken.Dropped)
	t.Transition = &rollout.Transition{Action: taken.Action, ByManager: true}
	t.ContextVersion, t.ToolChanges = s.ContextVersion, s.ToolChanges
	t.Covers = s.Messages.Len()
	*st.state = s.WithTurn(t)
}

// earlierSegments returns the message with the earlier segments of the unfinished reply, which the next
// segment continues.
func (st *step) earlierSegments() *rollout.Message {
	o := &st.reply
	if !o.shortened {
		return o.last.Reply
	}
	ids := o.soFar()
	return new(st.agent.unparsed(slices.Clone(ids[:len(ids)-o.unrecorded])))
}

// addReply adds a parsed reply to the conversation, and stores the new state in the argument to. The turn gets its own
// copy of the reply, because the context manager may change or drop the one in the conversation.
func (st *step) addReply(to *rollout.State, parsed *Taken) {
	a, t := st.agent, parsed.Turn
	s, p := st.stateToAnswer(), st.prompt
	a.numberCalls(s, parsed)
	t.Before = s.Appended()
	t.Tools = st.agent.toolsIn(s)
	t.Reply = new(parsed.Message)
	if st.open {
		// The whole reply takes the place of its segments.
		s = withoutLastMessage(s)
		p = st.reply.firstPrompt()
	}
	if earlier := s.Last(); p.Exact && earlier != nil {
		t.Reply.Earlier = earlier.Reply
	}
	*to = a.cfg.Context.RecordReply(*s, p, *cmp.Or(parsed.shown, &parsed.Message), a)
	chunk, isSegment := parsed.Action.(rollout.TokenChunk)
	if isSegment && !chunk.Final && a.answers != nil && a.segments == nil && st.finalAnswer && st.steps.left() == 1 {
		// This chunk uses the last step, so the request for a final answer comes next. The unfinished reply is parsed
		// as if it ended here.
		chunk = a.parseUnfinished(t)
	}
	if chunk.Final {
		*t.Reply = asParsed(*t.Reply, chunk)
		parseLastMessage(to, chunk)
	}
	t.ContextVersion, t.ToolChanges = s.ContextVersion, s.ToolChanges
	t.Covers = to.Messages.Len()
	t.Fold = a.foldConversation(to)
}

// asParsed joins the segments of a reply into one message, with the answer and the reasoning that the parser has found
// in the whole reply.
func asParsed(reply rollout.Message, final rollout.TokenChunk) rollout.Message {
	reply = reply.Whole()
	reply.Content = final.Reply
	reply.Reasoning = final.Reasoning
	return reply
}

// parseLastMessage replaces the segments of the reply at the end of the conversation by the whole parsed reply.
func parseLastMessage(s *rollout.State, final rollout.TokenChunk) {
	n := s.Messages.Len() - 1
	if n < 0 || s.Messages.At(n).Sampled == nil {
		// The context manager has recorded a message of its own in place of the reply, and that message stays.
		return
	}
	s.Messages = s.Messages.Truncate(n).Append(asParsed(s.Messages.At(n), final))
}

// answerOfManager returns the messages with which the context manager has answered the reply of a turn, such as the
// results of its tools.
func answerOfManager(s *rollout.State, t *rollout.Turn) []rollout.Message {
	from := s.Messages.Len()
	if s.ContextVersion == t.ContextVersion {
		return s.Messages.From(min(from, t.Covers))
	}
	// After a rewrite, the position of the reply is unknown. Only the tool results at the end of the
	// conversation are surely new.
	for from > 0 && s.Messages.At(from-1).Role == rollout.RoleTool {
		from--
	}
	return s.Messages.From(from)
}
