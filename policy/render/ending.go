package render

import (
	"slices"
	"strings"

	"focus/policy/render/internal/jinja"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// ending describes a reply as the template rendered it when it was the last message.
type ending struct {
	out   jinja.Output // the conversation up to and with it, finished
	sent  string       // the conversation up to the prompt for it
	start int          // where the sampled text begins
	end   int          // where its terminator begins
	index int          // of the message in the conversation that was rendered
	// follows is true if the sampled text comes directly after its prompt.
	follows bool
	// header is the template's text before the reply.
	header string
}

func (r ending) upTo() string    { return r.out.Text[:r.end] }
func (r ending) sampled() string { return r.out.Text[r.start:r.end] }

func (t *Template) ending(values []jinja.Value, tools jinja.Value, i int) (ending, error) {
	sent, err := t.render(values[:i], tools, true)
	if err != nil {
		return ending{}, err
	}
	return t.endingAfter(sent, values, tools, i)
}

// endingAfter is ending with the prompt for message i already rendered.
func (t *Template) endingAfter(sent jinja.Output, values []jinja.Value, tools jinja.Value, i int) (r ending, err error) {
	r = ending{sent: sent.Text, start: len(sent.Text), index: i}
	if r.out, err = t.render(values[:i+1], tools, false); err != nil {
		return ending{}, err
	}
	from := lastByte(r.out, jinja.FromMessage(i))
	if strings.HasPrefix(r.out.Text, sent.Text) {
		from = max(from, len(sent.Text))
	}
	if from >= 0 {
		r.end = t.turns.endAfter(r.out, from, len(r.out.Text))
	} else {
		r.end = -1
	}
	if r.end < 0 {
		r.end = len(r.out.Text)
	}
	r.follows = strings.HasPrefix(r.upTo(), sent.Text)
	r.header = sent.Text[endOfContent(sent):]
	return r, nil
}

// endOfContent returns where the last text of a message or a tool ends; 0 if there is none.
func endOfContent(out jinja.Output) int {
	if n := len(out.Content); n > 0 {
		return out.Content[n-1].End
	}
	return 0
}

// literal reports whether the text of the sampled ids is at a position in out, followed
// by a token that ends the turn. end is where this token begins.
func (t *Template) literal(out jinja.Output, at int, said []rollout.TokenID) (end int, ok bool) {
	if n := len(said); n == 0 || at > len(out.Text) {
		return 0, false
	} else if slices.Contains(t.turns.stops, said[n-1]) {
		said = said[:n-1]
	}
	d := decodings.Get().(*decoding)
	defer decodings.Put(d)
	d.raw = t.enc.AppendBytes(d.raw[:0], said)
	if end = at + len(d.raw); end > len(out.Text) || out.Text[at:end] != string(d.raw) {
		return 0, false
	}
	a, ok := t.addedAt(out, end)
	if t.turns.closes {
		ok = ok && slices.ContainsFunc(t.turns.ends, func(e tokenizer.AddedToken) bool { return e.ID == a.ID })
	}
	return end, ok
}

// startOf returns where message i begins in a text; it searches for the header before
// it. It returns -1 if this is unclear.
func (t *Template) startOf(out jinja.Output, r ending, i int) int {
	if strings.HasPrefix(out.Text, r.sent) {
		return len(r.sent)
	}
	here := firstByte(out, jinja.FromMessage(i))
	if here < 0 || r.header == "" {
		return -1
	}
	// A header further back is that of another reply. A template that drops empty thoughts has none at all, and a
	// search in the whole text would read all earlier turns for each reply.
	from := lastMessageEnd(out, here)
	at := strings.LastIndex(out.Text[from:here], r.header)
	if at < 0 {
		return -1
	}
	at += from
	if !own(out, at, at+len(r.header)) {
		return -1
	}
	return at + len(r.header)
}

// lastMessageEnd returns where the last text of a message before a position ends; 0 if there is none.
func lastMessageEnd(out jinja.Output, before int) int {
	n, _ := slices.BinarySearchFunc(out.Content, before, func(s jinja.Span, at int) int { return s.Start - at })
	for _, s := range slices.Backward(out.Content[:n]) {
		if _, ok := s.Source.Message(); ok {
			return s.End
		}
	}
	return 0
}

// cutBySource finds the end of message i in a text in which the history was rewritten.
// The end is the first stop token after the text of message i and before the text of
// later messages.
func (t *Template) cutBySource(out jinja.Output, i int) int {
	later := len(out.Text)
	for _, s := range out.Content {
		if k, ok := s.Source.Message(); ok && k > i {
			later = s.Start
			break
		}
	}
	after := 0
	for _, s := range slices.Backward(out.Content) {
		if s.Source != jinja.FromMessage(i) || s.Start >= later {
			continue
		}
		after = max(after, s.End)
		if cut := t.turns.endAfter(out, s.End, later); cut >= 0 {
			return cut
		}
	}
	if after > 0 {
		return after
	}
	// Nothing of the message is left, so take the end of the last turn before later
	// messages.
	cut := later
	for at := 0; at >= 0 && at < later; {
		if at = t.turns.endAfter(out, at, later); at >= 0 {
			cut = at
			at++
		}
	}
	return cut
}
