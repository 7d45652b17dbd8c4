package dataset

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// words splits a text at the spaces that are not in quotes.
func words(text string) []string {
	quoted := false
	return strings.FieldsFunc(text, func(r rune) bool {
		if r == '"' {
			quoted = !quoted
		}
		return !quoted && (r == ' ' || r == '\t' || r == '\n')
	})
}

// otherKeys are the keys of the terms that are not in numbers.
var otherKeys = []string{"step", "version", "task", "source", "id", "stop", "call", "mistake", "tool", "valid", "is"}

// isTerm reports whether a word is meant as a term, also one with a misspelled key. Pasted text has colons too, as in
// "answer":9, 12:30, https://example.org and error: cannot read.
func isTerm(word string) bool {
	key, value, hasColon := strings.Cut(word, ":")
	if !hasColon {
		return false
	}
	if numbers[key] != nil || slices.Contains(otherKeys, key) {
		return true
	}
	isLetter := func(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }
	return key != "" && strings.TrimFunc(key, isLetter) == "" && value != "" && value[0] != '/' && value[0] != ':'
}

// phrasesOf returns the phrases of the words between two terms. If each word is in quotes, each is a phrase. Otherwise
// the words were pasted, and are one phrase with all their quotes.
func phrasesOf(words []string) (phrases []string) {
	for _, word := range words {
		if !isInQuotes(word) {
			return []string{strings.Join(words, " ")}
		}
		if phrase := insideQuotes(word); strings.TrimSpace(phrase) != "" {
			phrases = append(phrases, phrase)
		}
	}
	return phrases
}

func isInQuotes(word string) bool {
	return len(word) >= 2 && word[0] == '"' && word[len(word)-1] == '"'
}

// insideQuotes returns a word without its outer quotes. Two quotes inside stand for one, unless the word also has a
// single one, as pasted JSON does.
func insideQuotes(word string) string {
	inside := word[1 : len(word)-1]
	if strings.Contains(strings.ReplaceAll(inside, `""`, ""), `"`) {
		return inside
	}
	return strings.ReplaceAll(inside, `""`, `"`)
}

// valueOfTerm returns what stands after the colon, without the quotes of the query.
func valueOfTerm(typed string) string {
	if isInQuotes(typed) {
		return insideQuotes(typed)
	}
	return unquoted(typed)
}

func unquoted(s string) string { return strings.ReplaceAll(s, `"`, "") }

// Quoted returns a value as a query needs it.
func Quoted(value string) string {
	if value == "" || strings.ContainsAny(value, " \t\n\"") {
		return `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
	}
	return value
}

// leastDecimals is how many decimals of a reward the pages and tables show at least, before they drop zeros at the end.
const leastDecimals = 3

// leastWithExponent is the size from which the pages show a reward with an exponent and three significant digits.
const leastWithExponent = 1e18

// roundingOf returns how far a number may be from a typed one, and still be shown like it. So 0.333 stands for a
// third, 0.5 stands for 0.500, and 0.001 for 0.00100, because the pages show at least three significant digits.
// Only 0 and 1 are exact, because they mean no success and full success.
func roundingOf(typed string, number float64) float64 {
	if number == 0 || number == 1 || math.IsInf(number, 0) {
		return 0
	}
	if strings.ContainsAny(typed, "eE") {
		typed = strconv.FormatFloat(number, 'f', -1, 64)
	}
	size := math.Abs(number)
	decimals := 2 - int(math.Floor(math.Log10(size)+1e-12)) // the logarithm of a power of ten can be a little too low
	if size < leastWithExponent {
		_, fraction, _ := strings.Cut(typed, ".")
		decimals = max(decimals, len(fraction), leastDecimals)
	}
	// The margins keep a tie, such as 0.3125 for 0.312, although floats are not exact.
	return 0.5*math.Pow10(-decimals)*(1+1e-9) + (size-math.Nextafter(size, 0))/2
}
