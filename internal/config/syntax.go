package config

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	tabbed       = regexp.MustCompile(`^ *\t`)
	noBreakSpace = regexp.MustCompile(`^[ -]*(\w+:)?\x{A0}`)
)

// ExplainSyntax says why text is not YAML, and what to do.
func ExplainSyntax(text []byte, err error) string {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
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
