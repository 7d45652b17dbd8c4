// Package jsontext works on JSON as text, without building values. This keeps the order of keys
// and the form of numbers, and it is fast enough to look at every row before a job starts.
// Unlike encoding/json/jsontext, it accepts the NaN and Infinity that Python writes.
package jsontext

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

// MaxDepth is the deepest nesting of JSON lists and objects that is accepted. Python's parser stops at about twice this
// depth.
const MaxDepth = 512

// ErrDeep says that a value is nested deeper than [MaxDepth].
var ErrDeep = fmt.Errorf("lists and objects are nested more than %d deep", MaxDepth)

// Compact returns valid JSON without white space. Of the words that Python writes, NaN becomes null, and
// Infinity becomes [Infinity].
func Compact(text string) (string, error) {
	if !utf8.ValidString(text) {
		return "", errors.New("not UTF-8")
	}
	if isCompact(text) {
		return text, nil
	}
	out := make([]byte, 0, len(text))
	depth := 0
	for rest := skipSpace(text); rest != ""; {
		token := rest[:tokenLen(rest)]
		rest = skipSpace(rest[len(token):])
		switch token {
		case "{", "[":
			depth++
			if depth > MaxDepth {
				return "", ErrDeep
			}
		case "}", "]":
			depth--
		default:
			token = inJSON(token)
		}
		if len(out) > 0 && !endsWord(out[len(out)-1]) && !endsWord(token[0]) {
			out = append(out, ' ') // keep a space, or the invalid 1 2 would become 12
		}
		out = append(out, token...)
	}
	if !gjson.ValidBytes(out) {
		return "", fmt.Errorf("not JSON: %w", json.Unmarshal(out, new(any)))
	}
	return string(out), nil
}

// isCompact reports whether [Compact] would change nothing, so that a large row needs no copy.
func isCompact(text string) bool {
	depth := 0
	for rest := text; rest != ""; rest = rest[tokenLen(rest):] {
		switch rest[0] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		if isSpace(rest[0]) || depth > MaxDepth {
			return false
		}
	}
	return gjson.Valid(text)
}

// Infinity is the JSON number that Python and JavaScript read as infinity.
const Infinity = "1e999"

// inJSON returns a token as JSON has it.
func inJSON(token string) string {
	switch token {
	case "NaN":
		return "null"
	case "Infinity":
		return Infinity
	case "-Infinity":
		return "-" + Infinity
	}
	return token
}

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\r' || c == '\t' }

func skipSpace(s string) string {
	for s != "" && isSpace(s[0]) {
		s = s[1:]
	}
	return s
}

func endsWord(c byte) bool {
	return c == ',' || c == ':' || c == '{' || c == '}' || c == '[' || c == ']' || c == '"' || isSpace(c)
}

// tokenLen returns the length of the string, word or punctuation mark that s begins with.
func tokenLen(s string) int {
	n := 1
	if s[0] != '"' {
		for !endsWord(s[0]) && n < len(s) && !endsWord(s[n]) {
			n++
		}
		return n
	}
	for {
		quote := strings.IndexByte(s[n:], '"')
		if quote < 0 {
			return len(s)
		}
		n += quote + 1
		// An odd number of backslashes escapes the quote: \" is inside the string, and \\" ends it.
		backslashes := 0
		for s[n-2-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return n
		}
	}
}
