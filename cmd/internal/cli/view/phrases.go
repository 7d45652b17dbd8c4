package view

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// appendComparable appends a text in the form in which a search compares it: as [visible] shows it, in lower case, and
// with one space for each stretch of white space. A browser turns the line breaks of a pasted text into spaces.
func appendComparable(to []byte, text string) []byte {
	for _, r := range visible(text) {
		switch {
		case 'A' <= r && r <= 'Z':
			to = append(to, byte(r)+'a'-'A')
		case ' ' < r && r < utf8.RuneSelf:
			to = append(to, byte(r))
		case !unicode.IsSpace(r):
			// Some letters have two lower forms, such as the Greek sigma.
			to = utf8.AppendRune(to, unicode.ToLower(unicode.ToUpper(r)))
		case len(to) == 0 || to[len(to)-1] != ' ':
			to = append(to, ' ')
		}
	}
	return to
}

// missingPhrases are the phrases of a query that no text has had so far.
type missingPhrases struct {
	list [][]byte
	// text is kept for its memory.
	text []byte
}

// reset makes these phrases the missing ones.
func (m *missingPhrases) reset(phrases []string) {
	m.list = m.list[:0]
	for _, p := range phrases {
		m.list = append(m.list, appendComparable(nil, p))
	}
}

// lookIn removes the phrases that a text has. It is a [texts].
func (m *missingPhrases) lookIn(sideBySide ...string) {
	if len(m.list) == 0 {
		return
	}
	m.text = append(m.text[:0], ' ')
	for _, text := range sideBySide {
		m.text = appendComparable(appendComparable(m.text, text), " ")
	}
	m.list = slices.DeleteFunc(m.list, func(phrase []byte) bool { return bytes.Contains(m.text, phrase) })
}

// shortestID is the length from which a phrase counts as the beginning of an id. Shorter ones, such as 12, would find
// rollouts by chance.
const shortestID = 6

// lookAtID removes the phrases with which an id begins.
func (m *missingPhrases) lookAtID(id string) {
	m.list = slices.DeleteFunc(m.list, func(phrase []byte) bool {
		return len(phrase) >= shortestID && strings.HasPrefix(id, string(phrase))
	})
}
