package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"

	"focus/internal/fault/secret"
)

// output is the standard output or error of every command. Text of users, models and servers passes
// through it, so it hides secrets and writes control characters as escapes.
type output struct {
	raw     io.Writer
	secrets *secret.Set
}

// Output returns a writer to w that hides the secrets and escapes control characters.
func Output(w io.Writer, secrets *secret.Set) io.Writer { return output{w, secrets} }

func (o output) Write(b []byte) (int, error) {
	if _, err := io.WriteString(o.raw, escaped(o.secrets.Hide(string(b)))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// escaped writes the characters that control a terminal as JSON does, so JSON keeps its meaning.
func escaped(text string) string {
	controls := func(r rune) bool {
		if r == '\n' || r == '\t' {
			return false
		}
		reordersText := r > unicode.MaxLatin1 && unicode.Is(unicode.Bidi_Control, r)
		return unicode.IsControl(r) || reordersText
	}
	var b strings.Builder
	for at := strings.IndexFunc(text, controls); at >= 0; at = strings.IndexFunc(text, controls) {
		r, size := utf8.DecodeRuneInString(text[at:])
		fmt.Fprintf(&b, `%s\u%04x`, text[:at], r)
		text = text[at+size:]
	}
	return b.String() + text
}

// unfiltered returns what is behind an output, for the colours and cursor movements of focus itself.
func unfiltered(w io.Writer) io.Writer {
	if o, ok := w.(output); ok {
		return o.raw
	}
	return w
}

// terminalOf returns the terminal that w writes to, or nil.
func terminalOf(w io.Writer) *os.File {
	if f, ok := unfiltered(w).(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// unmasked returns an output that hides no secrets, for rows that must keep their values.
func unmasked(w io.Writer) io.Writer { return output{unfiltered(w), &secret.Set{}} }
