package parser

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"unicode"

	"focus/internal/text/lazyregexp"
	"focus/parser/internal/pyregex"
	"focus/parser/internal/response"
)

// declaredValue converts a text into JSON, by the kind of content that a response template names for it. If c is nil,
// the text becomes a string.
func (t *turn) declaredValue(c *response.Content, text string) (string, *fault) {
	if c == nil {
		return string(quote(text)), nil
	}
	switch c.Kind {
	case response.Int, response.Float:
		number, ok := pythonNumber(c.Trim(text))
		if !ok || c.Kind == response.Int && strings.ContainsAny(text, ".eE") {
			return "", t.malformed("a value is not a number of the right kind")
		}
		return number, nil
	case response.Bool:
		word := strings.ToLower(c.Trim(text))
		return strconv.FormatBool(word == "true" || word == "1"), nil
	case response.JSON:
		return t.laxJSON(c, text)
	case response.Tags:
		return t.tagValues(c, text)
	case response.Lines:
		return t.lineValues(c, text)
	case response.CallList:
		return t.callList(text)
	}
	return string(quote(c.Trim(text))), nil
}

var pythonDecimal = lazyregexp.New(`^(?:\+|(-))?(\d+(?:_\d+)*)?(?:\.(\d+(?:_\d+)*)?)?([eE][-+]?\d+(?:_\d+)*)?$`)

// pythonNumber converts a finite number that Python's float reads, such as +1_000. or .5, into JSON. It returns false
// for any other text.
func pythonNumber(text string) (string, bool) {
	parts := pythonDecimal.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil || parts[2]+parts[3] == "" {
		return "", false
	}
	number := parts[1] + cmp.Or(strings.TrimLeft(parts[2], "0_"), "0")
	if strings.Contains(text, ".") {
		number += "." + cmp.Or(parts[3], "0")
	}
	number = strings.ReplaceAll(number+parts[4], "_", "")
	value, _ := strconv.ParseFloat(number, 64)
	return number, !math.IsInf(value, 0)
}

// wholeNumber writes a whole number without a fraction or an exponent.
func wholeNumber(number string) string {
	if !strings.ContainsAny(number, ".eE") {
		return number
	}
	value, _ := strconv.ParseFloat(number, 64)
	return strconv.FormatFloat(value, 'f', 0, 64)
}

// laxJSON parses JSON that may have other quotes and unquoted keys, if the response template allows them. Otherwise it
// is as strict as the JSON of any other parser.
func (t *turn) laxJSON(c *response.Content, text string) (string, *fault) {
	strict := requote(text, c.StringDelims)
	if c.UnquotedKeys {
		strict = quoteKeys(strict)
	}
	strict = trim(strict)
	if value, ok := t.wholeJSON(strict); ok {
		return value, nil
	}
	// With allow_non_json, a text that is no JSON becomes a string. But JSON with a duplicate key stays a mistake.
	lenient := scanner{src: strict, repeat: true}
	if c.AllowNonJSON && (lenient.value(nil) != nil || lenient.pos < len(strict)) {
		return string(quote(c.Trim(text))), nil
	}
	s := scanner{src: strict}
	return "", cmp.Or(s.value(nil), t.malformed("there is text after the JSON value"))
}

// requote converts each text between a pair of delimiters into a JSON string. A pair that stands earlier in the list
// takes precedence.
func requote(text string, delims [][]string) string {
	if len(delims) == 0 {
		return text
	}
	var b strings.Builder
	for {
		before, rest, _ := strings.Cut(text, delims[0][0])
		inside, after, isClosed := strings.Cut(rest, delims[0][1])
		if !isClosed {
			return b.String() + requote(text, delims[1:])
		}
		b.WriteString(requote(before, delims[1:]))
		b.Write(quote(inside))
		text = after
	}
}

// quoteKeys puts quotes around each word between a brace or a comma and a colon, outside of strings.
func quoteKeys(text string) string {
	var b strings.Builder
	inString := false
	for i := 0; i < len(text); i++ {
		c := text[i]
		b.WriteByte(c)
		switch {
		case c == '"':
			inString = !inString
		case inString && c == '\\' && i+1 < len(text):
			i++
			b.WriteByte(text[i])
		case !inString && (c == '{' || c == ','):
			key := strings.TrimLeft(text[i+1:], blanks)
			after := strings.TrimLeftFunc(key, pyregex.IsWord)
			if len(after) < len(key) && strings.HasPrefix(strings.TrimLeftFunc(after, unicode.IsSpace), ":") {
				b.WriteString(text[i+1 : len(text)-len(key)])
				b.Write(quote(key[:len(key)-len(after)]))
				i = len(text) - len(after) - 1
			}
		}
	}
	return b.String()
}

// tagValues converts the arguments of an xml-inline call into a JSON object. Each match of the tag pattern gives a key
// and a value, and the text between matches is skipped.
func (t *turn) tagValues(c *response.Content, text string) (string, *fault) {
	var o object
	merged := map[string][]string{}
	for _, m := range c.Tag.All(text) {
		key, hasKey := m.Groups["key"]
		if !hasKey {
			return "", t.malformed("an argument has no name")
		}
		reader := c.Value
		if by, tookPart := m.Groups[c.ByGroup]; tookPart {
			if own, ok := c.ByText[by]; ok {
				reader = own
			}
		}
		value, f := t.declaredValue(reader, m.Groups["value"])
		if f != nil {
			return "", f
		}
		merged[key] = append(merged[key], value)
		if !o.add(key, []byte(value)) && !c.MergeDuplicates && !t.lenient(DuplicateKeys) {
			return "", t.malformed(reasonTwice)
		}
	}
	for key, values := range merged {
		if c.MergeDuplicates && len(values) > 1 {
			o.add(key, []byte(jsonList(values)))
		}
	}
	return string(o.json()), nil
}

const reasonTwice = "an argument occurs twice in one call"

// lineValues converts the arguments of a kv-lines call into a JSON object. Each line with the separator
// gives a key and a value.
func (t *turn) lineValues(c *response.Content, text string) (string, *fault) {
	var o object
	for line := range strings.SplitSeq(text, c.LineSep) {
		key, raw, found := strings.Cut(c.Trim(line), c.KVSep)
		if !found {
			continue
		}
		value, f := t.declaredValue(c.Value, c.Trim(raw))
		if f != nil {
			return "", f
		}
		if !o.add(c.Trim(key), []byte(value)) && !t.lenient(DuplicateKeys) {
			return "", t.malformed(reasonTwice)
		}
	}
	return string(o.json()), nil
}
