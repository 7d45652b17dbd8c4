package agent

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"

	contexts "focus/context"
	"focus/internal/turn/branchdata"
	"focus/internal/turn/giventext"
	"focus/policy"
	"focus/rollout"
)

// This file adds given text to a reply: what a context manager writes, and what a search hints. The text waits in the
// context data, and joins the rollout together with the next turn. So no rollout has text that the policy never read.

// pendingText has the messages and the beginning of a reply that a hint or a context manager gives to the next turn.
// Text for an unfinished reply that the agent holds back is in [appended] instead.
type pendingText struct {
	// after is the number of task turns before the turn that gets the text.
	after int
	say   []rollout.Message
	text  string
}

// pendingTextOf returns the given messages and text that wait for the next turn of a rollout, or the zero
// value if there are none.
//
//go:noinline
func (a *Agent) pendingTextOf(s *rollout.State) pendingText {
	if q := a.cfg.question; q != nil {
		// Each reply to a context manager's question begins with the question's prefill.
		return pendingText{text: q.begin}
	}
	// Counting the turns walks the whole log, and most rollouts have no such text.
	if w := branchdata.Get[pendingText](s); (w.say != nil || w.text != "") && w.after == taskTurns(s) {
		return w
	}
	return pendingText{}
}

func (a *Agent) addPendingText(s *rollout.State, say []rollout.Message, text string) {
	w := a.pendingTextOf(s)
	*s = branchdata.With(s, pendingText{after: taskTurns(s), say: slices.Concat(w.say, say), text: w.text + text})
}

// givenError says that a context manager or a search has given text that cannot be used. The rollout gets no reward,
// because the model is not the cause.
type givenError struct{ error }

func (givenError) Cause() string { return "given_text" }

func (givenError) Temporary() bool { return false }

// giveHint adds a search's hint to the first state of an expansion. The hint may be nil.
func (a *Agent) giveHint(s *rollout.State, h *rollout.Hint) error {
	if h == nil {
		return nil
	}
	s.Hint = h
	a.addPendingText(s, h.Say, "")
	if err := a.write(s, contexts.Write{Text: h.Begin}); err != nil {
		return givenError{fmt.Errorf("t.expand: begin: %w", err)}
	}
	if len(h.Say) == 0 {
		return nil
	}
	err := a.newStep(s, byBudget).prepare()
	if _, refused := errors.AsType[*policy.TemplateError](err); refused {
		return givenError{fmt.Errorf("t.expand: the chat template refuses the messages of `say` here: change their roles, or use `begin`: %w", err)}
	}
	return err
}

// writeAll adds the texts that a context manager has written to the current or next reply, and renders
// the prompt again.
func (st *step) writeAll(writes []contexts.Write) error {
	// Nothing is written into a given turn, which has its whole reply already. Nor is anything written after a
	// sub-agent's tool call has ended the rollout.
	if len(writes) == 0 || st.agent.followsGiven || ended(st.state) {
		return nil
	}
	for _, w := range writes {
		if err := st.agent.write(st.state, w); err != nil {
			return givenError{fmt.Errorf("c.write: %w", err)}
		}
	}
	return st.prepare()
}

func (a *Agent) write(s *rollout.State, w contexts.Write) error {
	if w == (contexts.Write{}) {
		return nil
	}
	if !a.can.ExactTokens || a.can.Encode == nil {
		return giventext.ErrNoTokenIDs
	}
	if last := a.heldSegment(s); last != nil {
		return a.writeInReply(s, last, w)
	}
	a.addPendingText(s, nil, w.Text)
	return nil
}

// writeInReply appends a manager's text to an unfinished reply, or replaces the reply's end with it. Both the prompt
// and the parser see the change.
func (a *Agent) writeInReply(s *rollout.State, last *rollout.Turn, w contexts.Write) error {
	o := heldReply(s, last)
	shown := shownIDs(s, last)
	kept, rest, found := a.cutAtLast(shown, w.InsteadOf)
	cut := len(shown) - kept
	if !found || cut > o.held() || !slices.Equal(o.ids.From(o.ids.Len()-cut), shown[kept:]) {
		return fmt.Errorf("instead_of: %q is in a part of the reply that was rewritten, or given as its beginning: name a later text", w.InsteadOf)
	}
	ids := a.encodeGiven(o.ids.Truncate(o.ids.Len()-cut), rest+w.Text)
	added := appendedAfter(s, last).with(cut, ids)
	added.shown = new(a.unparsed(slices.Concat(shown[:kept], ids)))
	added.version = s.ContextVersion
	*s = branchdata.With(s, added)
	return nil
}

// cutAtLast finds the last occurrence of a text in a reply, and returns how many ids lie wholly before it. rest is what
// the next id has before the text: "." for "</think>" and the id ".</".
func (a *Agent) cutAtLast(ids []rollout.TokenID, text string) (kept int, rest string, found bool) {
	if text == "" {
		return len(ids), "", true
	}
	whole, ends := a.can.Decode(ids)
	at := strings.LastIndex(whole, text)
	if at < 0 {
		return 0, "", false
	}
	// An id can end inside a character, so the cut moves back until the kept ids decode to whole characters.
	for kept = sort.SearchInts(ends, at+1); kept > 0; kept-- {
		head, _ := a.can.Decode(ids[:kept])
		if strings.HasPrefix(whole[:at], head) {
			return kept, whole[len(head):at], true
		}
	}
	return 0, whole[:at], true
}

// appendPendingText appends the text of a hint or a context manager to the prompt. The text begins the reply, or follows
// the chunks that the environment has already got.
func (st *step) appendPendingText() {
	a, p := st.agent, &st.prompt
	text := a.pendingTextOf(st.state).text
	if text == "" {
		return
	}
	if q := a.cfg.question; q != nil && q.beginsAnswer {
		text = a.answerOpening(*p) + text
	}
	if !st.reply.delivered && p.Prefill == 0 {
		text = a.withoutRepeatedTag(text, *p)
	}
	ids := a.encodeGiven(p.Tokens, text)
	p.Tokens = p.Tokens.Append(ids...)
	if st.reply.delivered {
		st.reply.ids = p.Tokens
		st.reply.unrecorded = len(ids)
		return
	}
	p.Prefill += len(ids)
	st.reply = newReply(p)
}

// encodeGiven returns the ids of a given text that follows other ids in a reply. Stop tokens and image tokens in the
// text are spelt out.
func (a *Agent) encodeGiven(before rollout.Tokens, text string) []rollout.TokenID {
	ids := giventext.EncodeAfter(a.promptTail(before), text, a.can.Encode)
	return giventext.SpeltOut(ids, slices.Concat(a.can.StopIDs, a.can.PictureIDs), a.can.Bytes, a.can.Encode)
}
