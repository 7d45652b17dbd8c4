package terminal

import (
	"fmt"
	"strings"
	"unicode"

	"focus/internal/sandbox"
)

// withNote appends a line from focus to the output of a command, such as "[exit code 1]".
func withNote(text, note string) string {
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return text + "[" + note + "]"
}

// outputText returns the output of a command as a text of about maxBytes.
func outputText(r sandbox.Result, maxBytes int) string {
	if text := printable(r.Output); r.Omitted == 0 && len(text) <= maxBytes {
		return text
	}
	// The sandbox has kept the two ends of the output. U+FFFD takes three bytes, so as text each end can be
	// longer than it was, and is cut back to its size.
	half := len(r.Output) / 2
	head, tail := printable(r.Output[:half]), printable(r.Output[half:])
	headExcess := max(0, len(head)-half)
	tailExcess := max(0, len(tail)-(len(r.Output)-half))
	head = strings.ToValidUTF8(head[:len(head)-headExcess], "")
	tail = strings.ToValidUTF8(tail[tailExcess:], "")
	omitted := r.Omitted + int64(headExcess+tailExcess)
	return withNote(head, fmt.Sprintf("%d bytes are left out", omitted)) + "\n" + tail
}

// printable replaces each run of bytes that are no text by one U+FFFD.
func printable(b []byte) string {
	var text strings.Builder
	replaced := false
	for _, r := range string(b) {
		binary := r == unicode.ReplacementChar || r < ' ' && !strings.ContainsRune("\t\n\r\x1b", r)
		if !binary {
			text.WriteRune(r)
		} else if !replaced {
			text.WriteRune(unicode.ReplacementChar)
		}
		replaced = binary
	}
	return text.String()
}
