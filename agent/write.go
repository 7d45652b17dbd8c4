package agent

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"

	contexts "focus/context"
	"focus/internal/branchdata"
	"focus/internal/giventext"
	"focus/policy"
	"focus/rollout"
)

// This file gives a reply what a manager writes and what a search hints. Both wait in the context data, and join the
// rollout together with the next turn. So no rollout has text that the policy never read.

// waiting is what the next turn is given if the agent holds no reply. Otherwise see [appended].
type waiting struct {
	// after counts the turns of the task before that turn.
	after int
	say   []rollout.Message
	text  string
}

// waitingIn returns the zero value if nothing waits.
//
//go:noinline
func (a *Agent) waitingIn(s *rollout.State) waiting {
	if q := a.cfg.question; q != nil {
		return waiting{text: q.begin} // each reply of the question begins with it
	}
	if w := branchdata.Get[waiting](s); w.after == taskTurns(s) {
		return w
	}
	return waiting{}
}

func (a *Agent) addWaiting(s *rollout.State, say []rollout.Message, text string) {
	w := a.waitingIn(s)
	*s = branchdata.With(s, waiting{after: taskTurns(s), say: slices.Concat(w.say, say), text: w.text + text})
}

// givenError says that a method has given something that cannot be used. The rollout gets no reward, because the
// model is not the cause.
type givenError struct{ error }

func (givenError) Cause() string { return "given_text" }

func (givenError) Temporary() bool { return false }

// giveHint gives the first state of an expansion its hint, which may be nil.
func (a *Agent) giveHint(s *rollout.State, h *rollout.Hint) error {
	if h == nil {
		return nil
	}
	s.Hint = h
	a.addWaiting(s, h.Say, "")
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

// writeAll gives the reply what a manager has written, and the step its new prompt.
func (st *step) writeAll(writes []contexts.Write) error {
	// A given turn has its whole reply already. And the call of a question can have ended the rollout.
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
	a.addWaiting(s, nil, w.Text)
	return nil
}

// writeInReply changes the end of a held reply, both in the prompt and for the parser.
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

// cutAtLast returns how many ids lie wholly before the last place of a text. rest is what the next id has before that
// place: "." for "</think>" and the id ".</".
func (a *Agent) cutAtLast(ids []rollout.TokenID, text string) (kept int, rest string, found bool) {
	if text == "" {
		return len(ids), "", true
	}
	whole, ends := a.can.Decode(ids)
	at := strings.LastIndex(whole, text)
	if at < 0 {
		return 0, "", false
	}
	// An id can end inside a character.
	for kept = sort.SearchInts(ends, at+1); kept > 0; kept-- {
		head, _ := a.can.Decode(ids[:kept])
		if strings.HasPrefix(whole[:at], head) {
			return kept, whole[len(head):at], true
		}
	}
	return 0, whole[:at], true
}

// addWaitingText appends the text that waits to the prompt. It begins the reply, or follows the chunks that the
// environment has got.
func (st *step) addWaitingText() {
	a, p := st.agent, &st.prompt
	text := a.waitingIn(st.state).text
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

// encodeGiven returns the ids of a text that follows others in a reply.
func (a *Agent) encodeGiven(before rollout.Tokens, text string) []rollout.TokenID {
	ids := giventext.EncodeAfter(a.tail(before), text, a.can.Encode)
	return giventext.SpeltOut(ids, slices.Concat(a.can.StopIDs, a.can.PictureIDs), a.can.Bytes, a.can.Encode)
}
