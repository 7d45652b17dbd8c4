package summary

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"focus/internal/text/shorten"
)

// shortestPart is the size in bytes below which a part of a transcript is not cut, because the rest would say nothing.
const shortestPart = 256

// Join returns the parts of a transcript as one text.
func Join(parts []string) string { return strings.Join(parts, "\n\n") }

// Shorten returns the parts of a transcript as one text of about size bytes. The longest parts lose their middle first.
// If that is not enough, the whole text does. A mark stands where text is missing.
func Shorten(parts []string, size int) string {
	sizes := make([]int, len(parts))
	for i, p := range parts {
		sizes[i] = len(p)
	}
	slices.Sort(sizes)
	// Short parts stay whole, and the others share what is left. For parts of 100, 1,000 and 5,000
	// bytes and a size of 1,500, no part may be longer than 700.
	left, longest := size, size
	for i, n := range sizes {
		longest = left / (len(sizes) - i)
		if n > longest {
			break
		}
		left -= n
	}
	cut := make([]string, len(parts))
	for i, p := range parts {
		cut[i] = withoutMiddle(p, max(longest, shortestPart))
	}
	if longest >= shortestPart {
		return Join(cut)
	}
	return withoutMiddle(Join(cut), size)
}

// withoutMiddle shortens a text to about size bytes of its beginning and its end. A mark says how many
// characters are left out.
func withoutMiddle(text string, size int) string {
	if len(text) <= size {
		return text
	}
	from := len(shorten.Prefix(text, size/2))
	to := len(text) - len(shorten.Suffix(text, size/2))
	mark := fmt.Sprintf("\n[... %d characters are left out ...]\n", utf8.RuneCountInString(text[from:to]))
	if len(mark) >= to-from {
		return text
	}
	return text[:from] + mark + text[to:]
}
