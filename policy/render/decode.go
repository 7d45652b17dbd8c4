package render

import (
	"encoding/binary"
	"unicode/utf8"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// decode returns the text of ids, and the offset at which each id ends. Each invalid part
// of a UTF-8 character becomes one U+FFFD, as Hugging Face does it. An id that ends
// inside such a part ends after its U+FFFD.
func decode(tok Tokenizer, ids []rollout.TokenID) (string, []int) {
	raw, ends := bytesOf(tok, ids)
	if utf8.Valid(raw) {
		return string(raw), ends
	}
	return repair(raw, ends)
}

// bytesOf returns the bytes of ids, and the offset at which each id ends.
func bytesOf(tok Tokenizer, ids []rollout.TokenID) ([]byte, []int) {
	if t, ok := tok.(*tokenizer.Tokenizer); ok {
		return t.AppendBytes(nil, ids), t.OffsetsEnd(ids)
	}
	raw, ends := make([]byte, 0, 4*len(ids)), make([]int, len(ids))
	for i := range ids {
		raw = tok.AppendBytes(raw, ids[i:i+1])
		ends[i] = len(raw)
	}
	return raw, ends
}

// repair replaces invalid UTF-8 and adjusts the offsets in ends.
func repair(raw []byte, ends []int) (string, []int) {
	text := make([]byte, 0, len(raw)+len(raw)/16+8)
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
	return string(text), ends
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
