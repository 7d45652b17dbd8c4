package parser

import (
	"fmt"
	"strings"

	"focus/internal/text/lazyregexp"
)

// callListToken matches one token of a python-call-list. The groups are a name, what follows it, the two kinds of
// string, and any other token. This grammar is narrower than Python, so the dialect pythonic cannot read it.
var callListToken = lazyregexp.New(`^[ \t\r\n]*(?:([A-Za-z_]\w*(?:[-.]\w+)*)[ \t\r\n]*([(=]?)|` +
	`('(?:[^'\\\r\n]|\\.)*')|("(?:[^"\\\r\n]|\\.)*")|([-\d][-+.\deE]*|[][{}),:]))`)

// callList turns a list of calls such as [f(a=1)] into JSON, token by token. The JSON scanner then checks the commas,
// the numbers and the escapes.
func (t *turn) callList(text string) (string, *fault) {
	const inList, inCall = "[", "[("
	var out strings.Builder
	// open has the brackets that are not closed yet, from the outermost.
	open := ""
	for rest := trim(text); rest != ""; {
		m := callListToken.FindStringSubmatch(rest)
		if m == nil || len(open) > jsonDepth {
			return "", t.malformed("the calls are not a list of name(key=literal)")
		}
		rest = rest[len(m[0]):]
		name, after := m[1], m[2]
		quoted, other := m[3]+m[4], m[5]
		token := ""
		switch {
		case open == inList && after == "(":
			token = `{"name": "` + name + `", "arguments": {`
			open = inCall
		case open == inCall && after == "=":
			token = `"` + name + `":`
		case open == inCall && other == ")":
			token = "}}"
			open = inList
		case other == "[" && open != inList, other == "{" && len(open) >= len(inCall):
			token = other
			open += other
		case other == "]" && strings.HasSuffix(open, "["), other == "}" && strings.HasSuffix(open, "{"):
			token = other
			open = open[:len(open)-1]
		case other == ",", other == ":" && strings.HasSuffix(open, "{"):
			token = other
		case len(open) < len(inCall) || after != "" || strings.ContainsAny(other, "]{}):"):
		case quoted != "":
			token = doubleQuoted(quoted)
		case name != "":
			token = callListConstant(name)
		default:
			token = other
		}
		if token == "" {
			return "", t.malformed("the calls are not a list of name(key=literal)")
		}
		out.WriteString(token + " ")
	}
	value, ok := t.wholeJSON(trim(out.String()))
	if !ok {
		return "", t.malformed("a comma, a key or a value in the list of calls is wrong")
	}
	return value, nil
}

// callListConstant returns the JSON for a constant of Python or JSON, such as True or None. It returns ""
// for any other word.
func callListConstant(word string) string {
	switch word {
	case "True", "true", "False", "false", "null":
		return strings.ToLower(word)
	case "None":
		return "null"
	}
	return ""
}

// doubleQuoted converts a quoted string of a python-call-list into a JSON string. The string may have the
// escapes of JSON, and \'.
func doubleQuoted(literal string) string {
	out := []byte{'"'}
	for i := 1; i < len(literal)-1; i++ {
		switch c := literal[i]; {
		case c == '\\':
			i++
			if literal[i] != '\'' {
				out = append(out, c)
			}
			out = append(out, literal[i])
		case c == '"' || c < ' ':
			out = fmt.Appendf(out, `\u%04x`, c)
		default:
			out = append(out, c)
		}
	}
	return string(out) + `"`
}
