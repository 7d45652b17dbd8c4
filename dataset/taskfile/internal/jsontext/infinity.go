package jsontext

import (
	"strings"

	"github.com/tidwall/gjson"
)

// InfiniteMembers returns, for each infinite number in a text that [Compact] accepts, the name of the outermost
// member that has it. The name is empty if the text is no object.
func InfiniteMembers(text string) (names []string) {
	if !strings.Contains(text, "Infinity") {
		return nil
	}
	var key, previous string
	depth := 0
	for rest := skipSpace(text); rest != ""; {
		token := rest[:tokenLen(rest)]
		rest = skipSpace(rest[len(token):])
		switch token {
		case "{", "[":
			depth++
		case "}", "]":
			depth--
		case ":":
			if depth == 1 {
				key = gjson.Parse(previous).Str
			}
		case "Infinity", "-Infinity":
			names = append(names, key)
		}
		previous = token
	}
	return names
}
