package gateway

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"focus/cmd/internal/run/gateway/wire"
	"focus/rollout"
)

// exitCode matches the usual ways to state the exit code of a command.
var exitCode = regexp.MustCompile(`(?i)(?:exit(?:ed)?(?: with)?(?:[ _-]?(?:code|status))?|return[ _-]?code)\W{1,4}?(-?\d+)`)

// alike compares the messages of a replay with the parent's, and counts those that are equal.
func (m *Model) alike(was []rollout.Message, now []wire.Message) (equal int, differs *Mismatch) {
	for i := range now {
		a, b := was[i].Content, now[i].Content
		if was[i].Role != now[i].Role {
			return 0, &Mismatch{"requests", fmt.Sprintf("a message has the role %s, and had %s in the parent", now[i].Role, was[i].Role)}
		}
		if a == b {
			equal++
			continue
		}
		for _, pattern := range m.volatile {
			a, b = pattern.ReplaceAllLiteralString(a, " "), pattern.ReplaceAllLiteralString(b, " ")
		}
		if x, y := exitCodes(a), exitCodes(b); !slices.Equal(x, y) {
			return 0, &Mismatch{"exit_code", fmt.Sprintf("a result has the exit codes %.80v, and had %.80v in the parent", y, x)}
		}
		if word := firstUnshared(steadyWords(a), steadyWords(b)); word != "" {
			return 0, &Mismatch{"output", fmt.Sprintf("a %s message differs from the parent's in the word %.40q", now[i].Role, word)}
		}
	}
	return equal, nil
}

func exitCodes(text string) (codes []string) {
	for _, match := range exitCode.FindAllStringSubmatch(text, -1) {
		codes = append(codes, match[1])
	}
	return codes
}

// escaped matches a line break or a tab within a JSON text, whose letter is no part of the next word.
var escaped = regexp.MustCompile(`\\[nrt]`)

// steadyWords returns the sorted words of a text, without those that can be a time, a number or a hash.
func steadyWords(text string) []string {
	words := strings.FieldsFunc(escaped.ReplaceAllLiteralString(text, " "), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	words = slices.DeleteFunc(words, func(w string) bool { return strings.ContainsAny(w, "0123456789") || strings.Trim(w, "abcdef") == "" })
	slices.Sort(words)
	return words
}

// firstUnshared returns a word that one of two sorted lists has more often, or nothing.
func firstUnshared(a, b []string) string {
	for ; len(a) > 0 && len(b) > 0; a, b = a[1:], b[1:] {
		if a[0] != b[0] {
			return min(a[0], b[0])
		}
	}
	if rest := slices.Concat(a, b); len(rest) > 0 {
		return rest[0]
	}
	return ""
}
