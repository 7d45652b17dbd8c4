package render

import (
	"strings"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// draft is a prompt that is being written. It has finished ids, followed by text that is
// not encoded yet, and the ranges of this text that come from messages and tools.
type draft struct {
	enc   Encoder
	trust Trust
	ids   []rollout.TokenID
	text  strings.Builder
	plain []tokenizer.Span
	// drop is true if the first id of the text is already in ids. The encoder needs the
	// stop token in the text, because it affects how the text after it is encoded.
	drop bool
	// task has the texts in which these tags get their ids.
	task taskTexts
	tags *tagSet
}

// own adds the template's text.
func (d *draft) own(s string) { d.text.WriteString(s) }

// foreign adds text from a message or a tool.
func (d *draft) foreign(s string) {
	if s == "" {
		return
	}
	start := d.text.Len()
	d.text.WriteString(s)
	if d.trust == HFExact {
		return
	}
	if n := len(d.plain); n > 0 && d.plain[n-1].End == start {
		d.plain[n-1].End = d.text.Len()
		return
	}
	d.plain = append(d.plain, tokenizer.Span{Start: start, End: d.text.Len()})
}

// content adds the content of a message.
func (d *draft) content(m *rollout.Message) {
	pieces := d.task.split(m, m.Content)
	if pieces == nil {
		d.foreign(m.Content)
	}
	for i, piece := range pieces {
		if i%2 == 0 {
			d.foreign(piece)
			continue
		}
		d.plain = d.tags.appendPlain(d.plain, piece, d.text.Len())
		d.text.WriteString(piece)
	}
}

// settle encodes the text so far and appends its ids.
func (d *draft) settle() {
	if d.text.Len() > 0 {
		at := len(d.ids)
		d.ids = d.enc.EncodeSpans(d.ids, d.text.String(), d.plain)
		if d.drop {
			d.ids = append(d.ids[:at], d.ids[at+1:]...)
		}
	}
	d.drop, d.plain = false, d.plain[:0]
	d.text.Reset()
}

// splice adds sampled ids. The text after them must begin with the stop token. terminated
// says that the ids already end with it.
func (d *draft) splice(ids []rollout.TokenID, terminated bool) {
	d.settle()
	d.ids = append(d.ids, ids...)
	d.drop = terminated
	d.task = nil // what follows a sampled reply is an observation
}

// done returns the whole prompt.
func (d *draft) done() []rollout.TokenID {
	d.settle()
	return d.ids
}
