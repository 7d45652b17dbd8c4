package replay

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// compareWords returns the verdict on two texts that are not the same.
func compareWords(recorded, replayed string) (Verdict, string) {
	// Exit codes are numbers, which the comparison of words leaves out. But "exit code 1" in place of
	// "exit code 0" says that a command did something else.
	want, got := exitCodes(recorded), exitCodes(replayed)
	if !slices.Equal(want, got) {
		return OtherExitCode, fmt.Sprintf("has the exit codes %.80v, and had %.80v in the parent", got, want)
	}
	if word := firstUnshared(stableWords(recorded), stableWords(replayed)); word != "" {
		return OtherWord, fmt.Sprintf("differs from the parent's in the word %.40q", word)
	}
	return Similar, ""
}

// exitCode matches the usual ways to state the exit code of a command.
var exitCode = regexp.MustCompile(`(?i)(?:exit(?:ed)?(?: with)?(?:[ _-]?(?:code|status))?|return[ _-]?code)\W{1,4}?(-?\d+)`)

func exitCodes(text string) (codes []string) {
	for _, match := range exitCode.FindAllStringSubmatch(text, -1) {
		codes = append(codes, match[1])
	}
	return codes
}

// escaped matches a line break or a tab within a JSON text, whose letter is no part of the next word.
var escaped = regexp.MustCompile(`\\[nrt]`)

// stableWords returns the words of a text, without those that can be a time, a number or a hash. They are
// sorted, because commands that run in parallel print their lines in any order.
func stableWords(text string) []string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	words := strings.FieldsFunc(escaped.ReplaceAllLiteralString(text, " "), isSeparator)
	words = slices.DeleteFunc(words, func(word string) bool {
		// A short hash can lack digits by chance, as "cafebad" does.
		return strings.ContainsAny(word, "0123456789") || strings.Trim(word, "abcdef") == ""
	})
	slices.Sort(words)
	return words
}

// firstUnshared returns a word that one of two sorted lists has more often, or "" if the lists are equal.
func firstUnshared(a, b []string) string {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return min(a[i], b[i])
		}
	}
	switch {
	case len(a) > len(b):
		return a[len(b)]
	case len(b) > len(a):
		return b[len(a)]
	}
	return ""
}
