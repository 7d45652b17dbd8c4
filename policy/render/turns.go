package render

import (
	"errors"
	"slices"
	"strings"

	"focus/policy/render/internal/jinja"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// turns says how a template ends an assistant turn.
type turns struct {
	// stops end a turn; the first is the template's own terminator.
	stops []rollout.TokenID
	// ends are the added tokens that can end a turn in the text.
	ends []tokenizer.AddedToken
	// closes is true if a finished turn has a stop token in the text. Some templates
	// (GLM) write none: the model stops at the header of the next turn.
	closes bool
}

// findTurns renders short conversations and finds out what comes after a reply, at the
// end and before another message.
func (t *prober) findTurns(stops []rollout.TokenID, eos string) (turns, error) {
	var p turns
	stop := func(id rollout.TokenID) {
		if slices.Contains(p.stops, id) {
			return
		}
		p.stops = append(p.stops, id)
		if a, ok := t.byID(id); ok {
			p.end(a)
		}
	}
	said := t.endOf(saidReply, asks("", saidReply), rollout.User(saidMore), &p)
	if p.closes = said.closes; p.closes {
		stop(said.stops[0].ID)
	}
	if eos != "" {
		if id, ok := t.enc.ID(eos); ok {
			stop(id)
		}
	}
	for _, id := range stops {
		stop(id)
	}
	for _, a := range said.stops {
		stop(a.ID)
	}
	if t.limits.calls > 0 {
		call := t.call(0, saidFirst)
		asked := t.endOf(saidFirst, asks("", t.limits.emptyBesideCalls, call), rollout.ToolResult(call, saidResult), &p)
		if !said.closes {
			asked.stops = asked.next
		}
		for _, a := range asked.stops {
			stop(a.ID)
		}
		t.dropInner(&p, call, t.tools)
	}
	if len(p.stops) == 0 {
		return p, errors.New("chat template: no token ends a turn: set eos_token in tokenizer_config.json or eos_token_id in generation_config.json")
	}
	return p, nil
}

// end adds a token that can end a turn.
func (p *turns) end(a tokenizer.AddedToken) {
	if !slices.ContainsFunc(p.ends, func(e tokenizer.AddedToken) bool { return e.ID == a.ID }) {
		p.ends = append(p.ends, a)
	}
}

// replyEnd says how a reply ends.
type replyEnd struct {
	stops  []tokenizer.AddedToken
	closes bool
	// next are the tokens at the beginning of the next header.
	next []tokenizer.AddedToken
}

// endOf finds the token that ends a reply. It compares the special tokens after a reply
// that is the last message with those after the same reply when another message follows.
// The last token that both have in common ends the turn.
//
// If they have none in common, the last token of the first case ends it, because gpt-oss
// writes another token into the history. If there is no token at all, the model stops at
// the header of the next message. word is the last word of the reply.
func (t *prober) endOf(word string, reply, after rollout.Message, p *turns) replyEnd {
	tools := t.limits.noTools
	if len(reply.ToolCalls) > 0 {
		tools = t.tools
	}
	values := t.values([]adapted{{rollout.User(saidUser), 0}, {reply, 1}, {after, 2}})
	closed, errClosed := t.render(values[:2], tools, false)
	followed, errFollowed := t.render(values, tools, true)
	if errClosed != nil || errFollowed != nil || !strings.Contains(closed.Text, word) || !strings.Contains(followed.Text, word) {
		return replyEnd{}
	}
	behind := func(out jinja.Output, word string) []tokenizer.AddedToken {
		at := strings.Index(out.Text, word) + len(word)
		return t.specials(out, at, firstByteAfter(out, at))
	}
	one, two := behind(closed, word), behind(followed, word)
	// Some templates write a last token, or the prompt for the next reply, at the end of
	// every conversation. This is not part of the reply.
	if alone, err := t.render(values[:1], tools, false); err == nil && strings.Contains(alone.Text, saidUser) {
		every, k := behind(alone, saidUser), 0
		for k < min(len(one), len(every)) && one[len(one)-1-k].ID == every[len(every)-1-k].ID {
			k++
		}
		asked, err := t.render(values[:1], tools, true)
		if always := err == nil && asked.Text == alone.Text; k > 1 && (always || !within(two, every)) {
			one = one[:len(one)-k+1]
		}
	}
	n := 0
	for n < len(one) && n < len(two) && one[n].ID == two[n].ID {
		n++
	}
	next := two[n:min(n+1, len(two))]
	switch {
	case n > 0:
		return replyEnd{one[n-1 : n], true, next}
	case len(one) > 0:
		if len(two) > 0 {
			p.end(two[0])
		}
		return replyEnd{one[len(one)-1:], len(two) > 0, next}
	}
	return replyEnd{next, false, next}
}

// within reports whether list contains part.
func within(list, part []tokenizer.AddedToken) bool {
	for i := range list {
		if len(list)-i >= len(part) && slices.EqualFunc(list[i:i+len(part)], part, func(a, b tokenizer.AddedToken) bool { return a.ID == b.ID }) {
			return true
		}
	}
	return false
}

func (t *Template) byID(id rollout.TokenID) (tokenizer.AddedToken, bool) {
	i, ok := slices.BinarySearchFunc(t.added, id, func(a tokenizer.AddedToken, id rollout.TokenID) int { return int(a.ID) - int(id) })
	if !ok {
		return tokenizer.AddedToken{}, false
	}
	return t.added[i], true
}

// specials returns the special tokens in the template's own text between from and to.
func (t *Template) specials(out jinja.Output, from, to int) []tokenizer.AddedToken {
	var list []tokenizer.AddedToken
	for at := from; at < to; {
		a, ok := t.addedAt(out, at)
		if !ok {
			at++
			continue
		}
		if a.Special {
			list = append(list, a)
		}
		at += len(a.Content)
	}
	return list
}

// addedAt returns the longest added token at a position in the template's own text.
func (t *Template) addedAt(out jinja.Output, at int) (tokenizer.AddedToken, bool) {
	var best tokenizer.AddedToken
	for _, a := range t.added {
		if len(a.Content) > len(best.Content) && strings.HasPrefix(out.Text[at:], a.Content) && own(out, at, at+len(a.Content)) {
			best = a
		}
	}
	return best, best.Content != ""
}

// endAfter returns the position of the first token that can end a turn in the template's
// own text between from and to; -1 if there is none.
func (p *turns) endAfter(out jinja.Output, from, to int) int {
	found := -1
	for _, a := range p.ends {
		for at := from; at < to; {
			i := strings.Index(out.Text[at:to], a.Content)
			if i < 0 {
				break
			}
			if at += i; own(out, at, at+len(a.Content)) {
				if found < 0 || at < found {
					found = at
				}
				break
			}
			at++
		}
	}
	return found
}

// drops reports whether the token at a cut must be left out, because the last sampled id
// is the same token or already ended the turn.
func (p *turns) drops(last rollout.TokenID, a tokenizer.AddedToken) bool {
	if last == a.ID {
		return true
	}
	ends := slices.ContainsFunc(p.ends, func(e tokenizer.AddedToken) bool { return e.ID == a.ID })
	return p.closes && ends && slices.Contains(p.stops, last)
}

// own reports whether a range of bytes was written by the template itself.
func own(out jinja.Output, from, to int) bool {
	i, _ := slices.BinarySearchFunc(out.Content, from, func(s jinja.Span, at int) int { return s.End - at - 1 })
	return i == len(out.Content) || out.Content[i].Start >= to
}

// lastByte returns where the last text from a source ends; -1 if there is none.
func lastByte(out jinja.Output, src jinja.Source) int {
	for _, s := range slices.Backward(out.Content) {
		if s.Source == src {
			return s.End
		}
	}
	return -1
}

// firstByte returns where the first text from a source begins; -1 if there is none.
func firstByte(out jinja.Output, src jinja.Source) int {
	for _, s := range out.Content {
		if s.Source == src {
			return s.Start
		}
	}
	return -1
}

// firstByteAfter returns where the next text begins that does not come from the template.
func firstByteAfter(out jinja.Output, at int) int {
	for _, s := range out.Content {
		if s.Start >= at {
			return s.Start
		}
	}
	return len(out.Text)
}
