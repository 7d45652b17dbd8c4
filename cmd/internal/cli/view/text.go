package view

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// visible makes text safe to look at: control characters, marks that change the direction of text,
// characters without a width and bytes that are no UTF-8 get a form that can be seen.
func visible(s string) string {
	if !strings.ContainsFunc(s, hidden) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); {
		r, n := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == utf8.RuneError && n <= 1:
			fmt.Fprintf(&b, "<%02X>", s[i])
		case !hidden(r):
			b.WriteRune(r)
		case r < 0x20:
			b.WriteRune(0x2400 + r)
		case r == 0x7f:
			b.WriteRune('␡')
		default:
			fmt.Fprintf(&b, "<U+%04X>", r)
		}
		i += n
	}
	return b.String()
}

// hidden reports whether a browser does not show a character as it is. It also returns true for
// U+FFFD, which a loop over a string gives for bytes that are no UTF-8.
func hidden(r rune) bool {
	switch {
	case ' ' <= r && r <= '~', r == '\n', r == '\t':
		return false
	case r == utf8.RuneError, unicode.IsControl(r), unicode.Is(unicode.Bidi_Control, r):
		return true
	}
	// Cf has the characters without a width, and those of invisible tags.
	return unicode.Is(unicode.Cf, r) && r != '\u200d' || r == '\u2028' || r == '\u2029'
}

// Limits of a text that a page shows at once, in bytes.
const (
	headBytes = 16 << 10
	tailBytes = 2 << 10
	moreBytes = 64 << 10
	// openLines is the number of lines that are shown without a click.
	openLines = 20
)

// passage is a text on a page. Head is shown, and Rest after a click. If the text is very long, its
// middle is missing: More says how many KB, and Source is its address.
type passage struct {
	Head, Rest string
	RestLines  int
	More       int
	Source     string
	Next       int
	Tail       string
	// whole is the text before it was cut.
	whole string
}

// passageOf cuts a text. source is the address of the whole text.
func passageOf(text, source string) passage {
	p := passage{whole: text}
	if len(text) > headBytes+tailBytes+moreBytes/4 {
		cut := runeStart(text, headBytes)
		end := runeStart(text, len(text)-tailBytes)
		p.More, p.Source, p.Next, p.Tail = (end-cut+1023)/1024, source, cut, visible(text[end:])
		text = text[:cut]
	}
	at := 0
	for range openLines {
		n := strings.IndexByte(text[at:], '\n')
		if n < 0 {
			at = len(text)
			break
		}
		at += n + 1
	}
	if rest := strings.Count(text[at:], "\n") + 1; at < len(text) && rest > 3 {
		p.Head, p.Rest, p.RestLines = visible(strings.TrimSuffix(text[:at], "\n")), visible(text[at:]), rest
		return p
	}
	p.Head = visible(text)
	return p
}

// runeStart returns the last position up to at where a character starts.
func runeStart(s string, at int) int {
	for back := 0; at > 0 && at < len(s) && back < utf8.UTFMax && !utf8.RuneStart(s[at]); back++ {
		at--
	}
	return at
}
