package agent

import (
	"slices"
	"strings"

	"focus/internal/branchdata"
	"focus/parser"
	"focus/rollout"
)

// This file finds what a context manager appends when it rewrites an open reply. That becomes a given part of the
// reply, as what it writes does (write.go). Its other changes of the reply are only in the prompt.

// appended has the ids that managers or a search have added behind a segment. The next segment records them.
type appended struct {
	after *rollout.Turn
	// cut counts the last ids of the reply whose place they take.
	cut int
	ids []rollout.TokenID
	// shown is what the context of this version has of the reply after a write. It is nil if nothing was written.
	shown   *rollout.Message
	version int
}

func appendedAfter(s *rollout.State, last *rollout.Turn) appended {
	if added := branchdata.Get[appended](s); added.after == last {
		return added
	}
	return appended{after: last}
}

// with returns a after a further change, which removes cut ids and adds others.
func (a appended) with(cut int, ids []rollout.TokenID) appended {
	own := min(cut, len(a.ids))
	a.cut += cut - own
	a.ids = slices.Concat(a.ids[:len(a.ids)-own], ids)
	return a
}

// applyTo changes ids that end with the segment.
func (a appended) applyTo(ids rollout.Tokens) rollout.Tokens {
	if a.cut == 0 && len(a.ids) == 0 {
		return ids
	}
	return ids.Truncate(ids.Len() - a.cut).Append(a.ids...)
}

// keepAppended notes what is appended in shown, which a manager has made of the open reply.
func (st *step) keepAppended(shown []rollout.TokenID) {
	s, last := st.state, st.reply.last
	if ids := st.appendedIn(shown); len(ids) > 0 && !st.agent.cfg.Legacy.AppendedIsNoReply {
		*s = branchdata.With(s, appendedAfter(s, last).with(0, ids))
	}
}

func (st *step) appendedIn(shown []rollout.TokenID) []rollout.TokenID {
	a, old := st.agent, shownIDs(st.state, st.reply.last)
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
