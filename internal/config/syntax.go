package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"focus/internal/text/lazyregexp"
	"focus/internal/text/textfile"
)

var (
	tabbed       = regexp.MustCompile(`^ *\t`)
	noBreakSpace = regexp.MustCompile(`^[ -]*(\w+:)?\x{A0}`)
)

// ExplainSyntax says why text is not YAML, and what to do.
func ExplainSyntax(text []byte, err error) string {
	text = textfile.Decode(text)
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	// Escapes that only JSON has, and tabs, are not the mistake in a text that is nearly JSON.
	if why := jsonMistake(text); why != "" && (strings.Contains(message, "escape") || strings.Contains(string(text), "\n\t")) {
		return why
	}
	if strings.Contains(message, "invalid Unicode character escape") {
		return message + `. Outside a JSON file, write the character itself, or one escape such as \U0001F642 in the place of two`
	}
	for i, line := range strings.Split(string(text), "\n") {
		var why string
		switch {
		case tabbed.MatchString(line):
			why = "is indented with a tab: YAML allows only spaces for indentation"
		case noBreakSpace.MatchString(line):
			why = "has a no-break space, as text from a web page can: type its spaces again"
		case strings.HasPrefix(line, "```"):
			why = "is a Markdown fence: remove it"
		case strings.Contains(message, "UTF-8") && !utf8.ValidString(line):
			why = "is not UTF-8: save the file as UTF-8"
		default:
			continue
		}
		return fmt.Sprintf("line %d %s", i+1, why)
	}
	return message + `. Check the indentation and the brackets from there on. A text needs single quotes if it has ": " or a backslash, or begins with a sign such as { or *`
}

// beginsAsJSON matches an object whose first key has quotes, and a list that begins with a text or a bracket.
var beginsAsJSON = lazyregexp.New(`^\s*(\{\s*"|\[\s*["\[{])`)

// jsonMistake says where a text that begins as JSON stops being JSON. It is empty for any other text.
func jsonMistake(text []byte) string {
	mistake, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(any)))
	if !ok || !beginsAsJSON.Match(text) {
		return ""
	}
	line := 1 + bytes.Count(text[:max(0, mistake.Offset-1)], []byte("\n"))
	return fmt.Sprintf("line %d is not JSON: %v. JSON has no comments, no NaN and no comma before a closing bracket", line, mistake)
}
