package agent

import (
	"slices"
	"strings"

	"focus/parser"
	"focus/rollout"
)

// This file finds what a context manager appends to an open reply. That becomes a given part of the reply, as a
// prefill is. Its other changes of the reply are only in the prompt.

// appendedKey names an [appended] in the context data.
const appendedKey = "focus.appended"

// appended has the ids that managers have added behind a segment. The next segment records them.
type appended struct {
	after *rollout.Turn
	ids   []rollout.TokenID
}

func appendedAfter(s *rollout.State, last *rollout.Turn) []rollout.TokenID {
	if added, ok := s.ContextData(appendedKey).(appended); ok && added.after == last {
		return added.ids
	}
	return nil
}

// keepAppended notes what is appended in shown, which a manager has made of the open reply.
func (st *step) keepAppended(shown []rollout.TokenID) {
	s, last := st.state, st.reply.last
	if ids := st.appendedIn(shown); len(ids) > 0 && !st.agent.cfg.earlierRules() {
		*s = s.WithContextData(appendedKey, appended{last, slices.Concat(appendedAfter(s, last), ids)})
	}
}

func (st *step) appendedIn(shown []rollout.TokenID) []rollout.TokenID {
	a, old := st.agent, shownIDs(st.state)
	if len(shown) >= len(old) && slices.Equal(shown[:len(old)], old) {
		return shown[len(old):]
	}
	before, _ := a.can.Decode(old)
	text, ends := a.can.Decode(shown)
	from := endOfReply(text, before)
	// A budget may cut the reasoning, and then close it. If the parser missed that, it would take the answer for reasoning.
	whole, _ := a.can.Decode(st.reply.soFar())
	closing := parser.ReasoningOf(a.wholeParser()).Close
	if at := strings.Index(text, closing); from < 0 && at >= 0 && !strings.Contains(whole, closing) {
		from = at
	}
	if from < 0 || from == len(text) {
		return nil
	}
	if n := slices.Index(ends, from); n >= 0 || a.can.Encode == nil {
		return shown[n+1:]
	}
	return a.encodeAfter(text[:from], text[from:]) // an id has both old and new text
}

// keptEndBytes is how much of its end a shortened reply must still have, so that the end is known.
const keptEndBytes = 32

// endOfReply returns where the reply ends in a text that a manager has made of it. It returns -1 unless the text
// has only a beginning and an end of the reply up to there: notes can quote the end too.
func endOfReply(text, reply string) int {
	if strings.HasPrefix(text, reply) {
		return len(reply)
	}
	if len(reply) < keptEndBytes {
		return -1
	}
	at := strings.LastIndex(text, reply[len(reply)-keptEndBytes:])
	// A reply that repeats itself has the same bytes earlier too. What follows them there is the model's own text.
	if at < 0 || strings.Contains(reply[:len(reply)-1], text[at:]) {
		return -1
	}
	kept := text[:at+keptEndBytes]
	head := 0
	for head < len(kept) && kept[head] == reply[head] {
		head++
	}
	if !strings.HasSuffix(reply, kept[head:]) {
		return -1
	}
	return len(kept)
}
