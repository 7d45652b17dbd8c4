package service

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
)

// shortest is the length of the shortest key that is hidden. Shorter ones are placeholders,
// which can be a part of any word.
const shortest = 4

// jsonText matches a text in JSON, with its quotes.
var jsonText = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// Hiding returns a function that removes a key from what a server answered. Some servers repeat
// the key in their errors, which focus prints and writes to files.
func Hiding(key string) func([]byte) []byte {
	if len(key) < shortest {
		return func(text []byte) []byte { return text }
	}
	var p strings.Builder
	for _, c := range []byte(key) {
		// JSON and addresses have several forms of a character, such as \/, \u002f and %2f.
		fmt.Fprintf(&p, `(?:\\?%s|\\u00%02[2]x|%%%02[2]x)`, regexp.QuoteMeta(string(rune(c))), c)
	}
	pattern := regexp.MustCompile(`(?i)` + p.String())
	hide := func(text []byte) []byte { return pattern.ReplaceAllLiteral(text, []byte("[api key]")) }
	return func(text []byte) []byte {
		if pattern.Match(text) && json.Valid(text) {
			return jsonText.ReplaceAllFunc(text, hide) // a number is no secret, also if the key is 1234
		}
		return hide(text)
	}
}
