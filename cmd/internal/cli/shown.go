package cli

import (
	"strconv"
	"strings"
	"unicode"
)

// shown returns a short text as it is, or in quotes if a terminal would not show all
// of it.
func shown(s string) string {
	if s == "" || strings.TrimSpace(s) != s || strings.ContainsFunc(s, unseen) {
		return strconv.Quote(s)
	}
	return s
}

// safe replaces control characters by escapes, except line breaks and tabs. A text
// of a model could otherwise move the cursor or rename the window.
func safe(s string) string {
	if !strings.ContainsFunc(s, unseen) {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		if r == '\n' || r == '\t' || !unseen(r) {
			b.WriteRune(r)
			continue
		}
		quoted := strconv.QuoteRune(r)
		b.WriteString(quoted[1 : len(quoted)-1])
	}
	return b.String()
}

// unseen reports whether a terminal does not show a character as it is.
func unseen(r rune) bool { return !unicode.IsPrint(r) && !unicode.Is(unicode.Zs, r) }
