package render

import (
	"encoding/binary"
	"slices"
	"sync"
	"unicode/utf8"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// decode returns the text of ids, and the offset at which each id ends. Each invalid part
// of a UTF-8 character becomes one U+FFFD, as Hugging Face does it. An id that ends
// inside such a part ends after its U+FFFD.
func decode(tok Tokenizer, ids []rollout.TokenID) (string, []int) {
	d := decodings.Get().(*decoding)
	defer decodings.Put(d)
	var ends []int
	d.raw, ends = appendBytes(d.raw[:0], tok, ids)
	return d.text(ends), ends
}

// decodeVisible returns the text of ids without special tokens.
func decodeVisible(tok Tokenizer, ids []rollout.TokenID) string {
	d := decodings.Get().(*decoding)
	defer decodings.Put(d)
	d.raw = d.raw[:0]
	for {
		special := indexSpecial(tok, ids)
		if special < 0 {
			d.raw = tok.AppendBytes(d.raw, ids)
			return d.text(nil)
		}
		d.raw = tok.AppendBytes(d.raw, ids[:special])
		ids = ids[special+1:]
	}
}

// indexSpecial returns the position of the first special token, or -1.
func indexSpecial(tok Tokenizer, ids []rollout.TokenID) int {
	t, ok := tok.(*tokenizer.Tokenizer)
	if !ok {
		return slices.IndexFunc(ids, tok.Special)
	}
	for i, id := range ids {
		if t.Special(id) { // a direct call, which takes a fraction of the time
			return i
		}
	}
	return -1
}

// decoding has the bytes from which a text is made. They are used again, so only the text is allocated.
type decoding struct{ raw, repaired []byte }

var decodings = sync.Pool{New: func() any { return new(decoding) }}

// text returns raw as valid UTF-8, and adjusts the offsets in ends.
func (d *decoding) text(ends []int) string {
	if utf8.Valid(d.raw) {
		return string(d.raw)
	}
	d.repaired = repair(d.repaired[:0], d.raw, ends)
	return string(d.repaired)
}

// appendBytes writes the bytes of ids to an empty list, and returns the offset at which each id ends.
func appendBytes(raw []byte, tok Tokenizer, ids []rollout.TokenID) ([]byte, []int) {
	if t, ok := tok.(*tokenizer.Tokenizer); ok {
		return t.AppendBytes(raw, ids), t.OffsetsEnd(ids)
	}
	ends := make([]int, len(ids))
	for i := range ids {
		raw = tok.AppendBytes(raw, ids[i:i+1])
		ends[i] = len(raw)
	}
	return raw, ends
}

// repair writes raw as valid UTF-8 to the empty list text, and adjusts the offsets in ends.
func repair(text, raw []byte, ends []int) []byte {
	i := 0
	for at := 0; at < len(raw); {
		n := validPrefix(raw[at:])
		valid := n > 0
		if !valid {
			n = brokenPart(raw[at:])
		}
		start := len(text)
		if valid {
			text = append(text, raw[at:at+n]...)
		} else {
			text = utf8.AppendRune(text, utf8.RuneError)
		}
		for ; i < len(ends) && ends[i] <= at+n; i++ {
			switch {
			case ends[i] == at:
				ends[i] = start
			case valid:
				ends[i] += start - at
			default:
				ends[i] = len(text)
			}
		}
		at += n
	}
	return text
}

// validPrefix returns how many bytes at the start of b are whole characters.
func validPrefix(b []byte) (n int) {
	for n < len(b) {
		if n+8 <= len(b) && binary.LittleEndian.Uint64(b[n:])&0x8080808080808080 == 0 {
			n += 8 // ASCII
			continue
		}
		r, size := utf8.DecodeRune(b[n:])
		if r == utf8.RuneError && size == 1 {
			break
		}
		n += size
	}
	return n
}

// brokenPart returns the length of the incomplete or invalid character that b begins with.
func brokenPart(b []byte) int {
	for n := min(len(b), 3); n > 1; n-- {
		if !utf8.FullRune(b[:n]) {
			return n
		}
	}
	return 1
}
