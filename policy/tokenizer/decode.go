package tokenizer

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// AppendBytes appends the bytes of ids, added tokens included. It skips unknown ids. An
// added token always gives its own text. (Hugging Face's byte-level decoder would read
// some of its letters as bytes, such as "é" as 0xE9.)
func (t *Tokenizer) AppendBytes(dst []byte, ids []int32) []byte {
	texts, least := t.shortTexts(), len(dst)
	for _, id := range ids {
		if uint(id) < uint(len(texts)) {
			least += texts[id].len()
		}
	}
	if least > cap(dst) {
		dst = slices.Grow(dst, least-len(dst)+least/16) // with room for some long texts
	}
	for _, id := range ids {
		at, n := len(dst), shortLen(texts, id)
		switch {
		case n == notShort:
			dst = t.appendID(dst, id)
		case at+notShort > least:
			dst = append(dst, texts[id][:n]...)
		default:
			// A copy of fixed size needs no call. Later ids overwrite what is too much.
			text := texts[id]
			*(*shortText)(dst[at : at+notShort]) = text
			dst = dst[:at+n]
		}
	}
	return dst
}

// Bytes returns the bytes of one id; nil for an unknown id.
func (t *Tokenizer) Bytes(id int32) []byte { return t.appendID(nil, id) }

func (t *Tokenizer) appendID(dst []byte, id int32) []byte {
	text, added := t.added.text(id)
	if !added {
		text = t.vocab.text(id)
	}
	if t.vocab.byteLevel {
		return append(dst, text...)
	}
	if b, ok := t.dec.byteOf(text); ok && !added {
		return append(dst, b)
	}
	// This also applies to added tokens, such as Gemma's runs of spaces.
	for _, r := range t.dec.replace {
		text = strings.ReplaceAll(text, r.from, r.to)
	}
	return append(dst, text...)
}

// OffsetsEnd returns, for each id, the offset in AppendBytes(nil, ids) at which its
// bytes end.
func (t *Tokenizer) OffsetsEnd(ids []int32) []int {
	ends := make([]int, len(ids))
	texts, n := t.shortTexts(), 0
	var long []byte
	for i, id := range ids {
		size := shortLen(texts, id)
		if size == notShort {
			long = t.appendID(long[:0], id)
			size = len(long)
		}
		n += size
		ends[i] = n
	}
	return ends
}

// Decode returns the text of ids, special tokens included. It is the text of AppendBytes,
// with two differences that Hugging Face has too:
//
//   - Bytes that are not valid UTF-8 become U+FFFD, one for each maximal part of a code
//     point. With byte fallback, every byte of an invalid run of byte tokens becomes one.
//   - If the file's decoder removes a space at the start (Llama 2), so does Decode.
func (t *Tokenizer) Decode(ids []int32) string {
	if t.vocab.byteLevel {
		b := t.AppendBytes(nil, ids)
		if utf8.Valid(b) {
			return string(b)
		}
		return string(appendRepaired(nil, b))
	}
	d := t.NewDecoder()
	var b strings.Builder
	for _, id := range ids {
		b.WriteString(d.Next(id))
	}
	b.WriteString(d.Rest())
	return b.String()
}

// Decoder decodes ids one by one. All texts that Next and Rest return are together what
// Decode returns for all ids.
type Decoder struct {
	t       *Tokenizer
	strip   int    // how many spaces may still be removed from the start
	later   bool   // whether this is not the first id
	pending []byte // an incomplete code point, or a run of byte tokens
	text    []byte
}

// NewDecoder returns a decoder for a new text. It is not safe for concurrent use.
func (t *Tokenizer) NewDecoder() *Decoder { return &Decoder{t: t, strip: t.dec.strip} }

// Next adds an id and returns the text that is now complete, which can be empty.
func (d *Decoder) Next(id int32) string {
	d.text = d.text[:0]
	if d.t.vocab.byteLevel {
		d.pending = d.t.appendID(d.pending, id)
		whole := len(d.pending) - unfinished(d.pending)
		d.text = appendRepaired(d.text, d.pending[:whole])
		d.pending = append(d.pending[:0], d.pending[whole:]...)
		return d.stripped()
	}
	if b, ok := d.t.dec.byteOf(d.t.vocab.text(id)); ok && !d.t.added.contains(id) {
		d.pending = append(d.pending, b)
		d.later = true
		return ""
	}
	d.flushBytes()
	if drop := d.t.dec.dropFirst; drop != "" && !d.later {
		d.text = append(d.text, strings.ReplaceAll(d.t.vocab.text(id), drop, "")...)
	} else {
		d.text = d.t.appendID(d.text, id)
	}
	d.later = true
	return d.stripped()
}

// Rest ends the text and returns what is left of it.
func (d *Decoder) Rest() string {
	d.text = d.text[:0]
	if d.t.vocab.byteLevel {
		d.text = appendRepaired(d.text, d.pending)
		d.pending = d.pending[:0]
	} else {
		d.flushBytes()
	}
	return d.stripped()
}

// flushBytes ends a run of byte tokens.
func (d *Decoder) flushBytes() {
	if utf8.Valid(d.pending) {
		d.text = append(d.text, d.pending...)
	} else {
		for range d.pending {
			d.text = utf8.AppendRune(d.text, utf8.RuneError)
		}
	}
	d.pending = d.pending[:0]
}

// stripped returns the text without the spaces that the decoder removes from the start.
func (d *Decoder) stripped() string {
	text := string(d.text)
	for ; d.strip > 0 && text != ""; d.strip-- {
		rest, ok := strings.CutPrefix(text, " ")
		if !ok {
			d.strip = 0
			break
		}
		text = rest
	}
	return text
}

// unfinished returns how many bytes at the end of b are an incomplete code point.
func unfinished(b []byte) int {
	for n := 1; n <= min(len(b), utf8.UTFMax-1); n++ {
		c := b[len(b)-n]
		if utf8.RuneStart(c) {
			if c >= utf8.RuneSelf && !utf8.FullRune(b[len(b)-n:]) {
				return n
			}
			return 0
		}
	}
	return 0
}

// appendRepaired appends b. Like Rust's from_utf8_lossy and Python's errors="replace",
// it replaces each maximal part of an invalid code point by U+FFFD.
func appendRepaired(dst, b []byte) []byte {
	for len(b) > 0 {
		r, n := utf8.DecodeRune(b)
		if r != utf8.RuneError || n > 1 {
			dst = append(dst, b[:n]...)
			b = b[n:]
			continue
		}
		dst = utf8.AppendRune(dst, utf8.RuneError)
		b = b[partial(b):]
	}
	return dst
}

// partial returns the length of the longest incomplete code point at the start of b; at
// least 1.
func partial(b []byte) int {
	for n := min(len(b), utf8.UTFMax-1); n > 1; n-- {
		if !utf8.FullRune(b[:n]) {
			return n
		}
	}
	return 1
}
