// Package shorten cuts a text to a number of bytes, and never inside a character.
package shorten

import "unicode/utf8"

// Text returns s if it has at most head+tail bytes. Otherwise it keeps so many bytes of the start and of the end, and
// puts an ellipsis in place of the rest.
func Text(s string, head, tail int) string {
	switch {
	case len(s) <= head+tail:
		return s
	case tail == 0:
		return Prefix(s, head) + "…"
	}
	return Prefix(s, head) + " … " + Suffix(s, tail)
}

// Prefix returns the longest start of s that has at most n bytes.
func Prefix(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}

// Suffix returns the longest end of s that has at most n bytes.
func Suffix(s string, n int) string {
	from := max(0, len(s)-n)
	for from < len(s) && !utf8.RuneStart(s[from]) {
		from++
	}
	return s[from:]
}
