package agent

import (
	"slices"
	"strings"

	"focus/internal/turn/branchdata"
	"focus/parser"
	"focus/rollout"
)

// This file finds the text that a context manager appends when it rewrites an unfinished reply. That text becomes a
// given part of the reply, like the text that a manager writes (write.go). The manager's other changes to the reply
// affect only the prompt.

// appended has the ids that context managers or a search have added to a reply after its latest segment. The turn of
// the next segment records them.
type appended struct {
	after *rollout.Turn
	// cut is the number of ids at the end of the reply that the added ids replace.
	cut int
	ids []rollout.TokenID
	// shown is the reply as the context shows it after a manager has written to it, or nil if nothing was written. It
	// is valid only in the context version that the field version names.
	shown   *rollout.Message
	version int
}

func appendedAfter(s *rollout.State, last *rollout.Turn) appended {
	if added := branchdata.Get[appended](s); added.after == last {
		return added
	}
	return appended{after: last}
}

// with returns the added ids after a further change, which removes cut ids from the end of the reply and
// appends others.
func (a appended) with(cut int, ids []rollout.TokenID) appended {
	own := min(cut, len(a.ids))
	a.cut += cut - own
	a.ids = slices.Concat(a.ids[:len(a.ids)-own], ids)
	return a
}

// applyTo takes a sequence that ends with the latest segment, removes the replaced ids, and appends the added ones.
func (a appended) applyTo(ids rollout.Tokens) rollout.Tokens {
	if a.cut == 0 && len(a.ids) == 0 {
		return ids
	}
	return ids.Truncate(ids.Len() - a.cut).Append(a.ids...)
}

// keepAppended records the ids that a context manager has appended to the unfinished reply. shown is the manager's
// version of that reply.
func (st *step) keepAppended(shown []rollout.TokenID) {
	s, last := st.state, st.reply.last
	if ids := st.appendedIn(shown); len(ids) > 0 {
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
	// A context manager with a thinking budget may cut the reasoning, and then close it. The closing tag counts as
	// appended, because without it the parser would take the answer for reasoning.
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
	// One id spans the end of the reply and the appended text, so the appended text is encoded anew.
	return a.encodeAfter(text[:from], text[from:])
}

// keptEndBytes is how many of a reply's last bytes a context manager must keep, so that the end of the reply can be
// found in the shortened text.
const keptEndBytes = 32

// endOfReply returns the offset at which a reply ends in the text that a context manager has made of it. Up to that
// offset, the text must consist of a beginning and an end of the reply, because notes can quote the end too. Otherwise
// the result is -1.
func endOfReply(text, reply string) int {
	if strings.HasPrefix(text, reply) {
		return len(reply)
	}
	if len(reply) < keptEndBytes {
		return -1
	}
	at := strings.LastIndex(text, reply[len(reply)-keptEndBytes:])
	// A reply that repeats itself has its last bytes at an earlier place too. The text after such a place was sampled
	// by the model, and not appended by a manager.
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
