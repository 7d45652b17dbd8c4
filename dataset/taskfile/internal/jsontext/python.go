package jsontext

import (
	"regexp"
	"strconv"
	"strings"

	"focus/internal/text/pyjson"
)

// pythonToken matches the strings and words of a value that Python has printed.
var pythonToken = regexp.MustCompile(`'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|\b(?:True|False|TRUE|FALSE|None|nan|inf)\b`)

// Literal is [Compact] for a text that can also be a value as Python prints it, such as
// [{'a': None}]. pandas writes lists and dicts into CSV in this way.
func Literal(text string) (string, error) {
	out, err := Compact(text)
	if err == nil {
		return out, nil
	}
	if out, err := Compact(withCommas(pythonToken.ReplaceAllStringFunc(text, fromPython))); err == nil {
		return out, nil
	}
	return "", err
}

// withCommas adds the commas to a list as numpy prints it, such as ["a" "b"]. Lists get into CSV in this form from
// Hugging Face datasets, and from pandas if it has read them from Parquet.
func withCommas(text string) string {
	if !strings.HasPrefix(text, "[") {
		return text
	}
	var b strings.Builder
	for rest := text; rest != ""; {
		n := tokenLen(rest)
		b.WriteString(rest[:n])
		next := skipSpace(rest[n:])
		spaced := next != "" && isSpace(rest[n])
		if spaced && !strings.ContainsAny(rest[:1], "[{,:") && !strings.ContainsAny(next[:1], "]},:") {
			b.WriteByte(',')
		}
		rest = next
	}
	return b.String()
}

func fromPython(token string) string {
	switch token {
	case "True", "False", "TRUE", "FALSE":
		return strings.ToLower(token)
	case "None", "nan":
		return "null"
	case "inf":
		return Infinity
	}
	var text []rune
	for rest := token[1 : len(token)-1]; rest != ""; {
		r, _, tail, err := strconv.UnquoteChar(rest, token[0])
		if err != nil {
			return token
		}
		text = append(text, r)
		rest = tail
	}
	return string(AppendText(nil, string(text)))
}

// Spaced returns JSON with the spaces after commas and colons that Python's json.dumps writes.
func Spaced(text string) string {
	var b strings.Builder
	for rest := skipSpace(text); rest != ""; {
		token := rest[:tokenLen(rest)]
		switch token {
		case ",":
			b.WriteString(pyjson.ItemSeparator)
		case ":":
			b.WriteString(pyjson.KeySeparator)
		default:
			b.WriteString(token)
		}
		rest = skipSpace(rest[len(token):])
	}
	return b.String()
}
