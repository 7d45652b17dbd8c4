package pyjson

import (
	"encoding/binary"
	"unicode/utf16"
	"unicode/utf8"
)

// Charset says which characters a JSON text may have.
type Charset int

const (
	// Unicode is ensure_ascii=False. Bytes that are not UTF-8 stay as they are.
	Unicode Charset = iota
	// ASCII is ensure_ascii=True. A byte that is not UTF-8 becomes \ufffd.
	ASCII
)

// AppendString appends s as a JSON string, with its quotes.
func AppendString(dst []byte, s string, charset Charset) []byte {
	dst = append(dst, '"')
	dst = AppendEscaped(dst, s, charset)
	return append(dst, '"')
}

// AppendEscaped appends s as it stands between the quotes of a JSON string.
func AppendEscaped(dst []byte, s string, charset Charset) []byte {
	for {
		plain := plainLen(s, charset)
		dst = append(dst, s[:plain]...)
		if plain == len(s) {
			return dst
		}
		s = s[plain:]
		if short := shortEscapes[s[0]]; short != 0 {
			dst = append(dst, '\\', short)
			s = s[1:]
			continue
		}
		r, size := decodeRune(s)
		dst = appendLongEscape(dst, r)
		s = s[size:]
	}
}

// NeedsEscape reports whether [AppendEscaped] would change s.
func NeedsEscape(s string, charset Charset) bool { return plainLen(s, charset) < len(s) }

// plainLen returns the number of bytes at the start of s that need no escape.
func plainLen(s string, charset Charset) int {
	n := 0
	if charset == Unicode {
		for n+8 <= len(s) && eightArePlain(s[n:n+8]) {
			n += 8
		}
	}
	for ; n < len(s); n++ {
		if c := s[n]; c < ' ' || c == '"' || c == '\\' || charset == ASCII && c > '~' {
			break
		}
	}
	return n
}

// eightArePlain reports whether eight bytes have no quote, backslash or control character. It
// tests them as one number: a subtraction sets the top bit of a byte that was too small.
func eightArePlain(s string) bool {
	const each = 0x0101010101010101
	x := binary.LittleEndian.Uint64([]byte(s))
	return ((x-each*' ')|((x^each*'"')-each)|((x^each*'\\')-each))&^x&(each*0x80) == 0
}

// decodeRune is [utf8.DecodeRuneInString] for a text that can have single surrogates, as a Python string
// can. Each has the three bytes that UTF-8 would give it.
func decodeRune(s string) (r rune, size int) {
	if len(s) >= 3 && s[0] == 0xED && s[1]&0xE0 == 0xA0 && s[2]&0xC0 == 0x80 {
		return 0xD000 | rune(s[1]&0x3F)<<6 | rune(s[2]&0x3F), 3
	}
	return utf8.DecodeRuneInString(s)
}

// shortEscapes has the character after the backslash, for each byte that has an escape of two characters.
var shortEscapes = [256]byte{'"': '"', '\\': '\\', '\n': 'n', '\r': 'r', '\t': 't', '\b': 'b', '\f': 'f'}

// appendLongEscape appends r as one or two code units of UTF-16.
func appendLongEscape(dst []byte, r rune) []byte {
	if r > 0xFFFF {
		high, low := utf16.EncodeRune(r)
		return appendCodeUnit(appendCodeUnit(dst, high), low)
	}
	return appendCodeUnit(dst, r)
}

// appendCodeUnit appends an escape such as \u00e9.
func appendCodeUnit(dst []byte, unit rune) []byte {
	const hex = "0123456789abcdef"
	return append(dst, '\\', 'u', hex[unit>>12&15], hex[unit>>8&15], hex[unit>>4&15], hex[unit&15])
}
