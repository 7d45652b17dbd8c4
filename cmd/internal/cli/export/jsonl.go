package export

import (
	"bytes"
	"encoding/json"
	"io"
	"strconv"
	"strings"

	"focus/internal/turn/picture"
)

// JSONL writes one line for each example, and returns their number.
//
// Hugging Face's datasets takes the types of a file from its beginning. So the first lines are those that
// show them, and each float has a decimal point.
func (c *Chosen) JSONL(w io.Writer) (n int, err error) {
	isWritten := map[int]bool{}
	shown := shownTypes{}
	for e, err := range c.examples() {
		if err != nil {
			return 0, err
		}
		if c.showsNewType(e, shown) {
			isWritten[n] = true
			if err := c.writeLine(w, e); err != nil {
				return 0, err
			}
		}
		n++
	}
	at := 0
	for e, err := range c.examples() {
		if err == nil && !isWritten[at] {
			err = c.writeLine(w, e)
		}
		if err != nil {
			return 0, err
		}
		at++
	}
	return n, nil
}

// field is a key of a line with its value.
type field struct {
	name  string
	value any
}

func (c *Chosen) writeLine(w io.Writer, e example) error {
	fields, err := c.fieldsOf(e)
	if err != nil {
		return err
	}
	line := []byte{'{'}
	for _, f := range fields {
		name, _ := marshal(f.name) // it is a text
		value, err := marshal(f.value)
		if err != nil {
			return err
		}
		line = append(append(line, name...), ':')
		line = append(append(line, value...), ',')
	}
	_, err = w.Write(append(line[:len(line)-1], "}\n"...))
	return err
}

func (c *Chosen) fieldsOf(e example) (fields []field, err error) {
	talk, err := c.conversationOf(e)
	if err != nil {
		return nil, err
	}
	for i, list := range c.messageLists(e, talk.messages) {
		fields = append(fields, field{c.messageColumns()[i], list})
	}
	for _, col := range c.columns {
		fields = append(fields, field{col.name, jsonValue(col.value(e))})
	}
	if !c.Pictures {
		return fields, nil
	}
	urls := []string{}
	for _, p := range talk.images {
		url, err := picture.AppendURL(nil, p)
		if err != nil {
			return nil, err
		}
		urls = append(urls, string(url))
	}
	return append(fields, field{"images", urls}), nil
}

// jsonValue gives each float of a column's value a decimal point.
func jsonValue(value any) any {
	switch value := value.(type) {
	case float64:
		return withDecimalPoint(value)
	case []any:
		list := make([]any, len(value))
		for i, item := range value {
			list[i] = jsonValue(item)
		}
		return list
	}
	return value
}

func withDecimalPoint(number float64) json.Number {
	text := strconv.FormatFloat(number, 'g', -1, 64)
	if !strings.ContainsAny(text, ".e") {
		text += ".0"
	}
	return json.Number(text)
}

// marshal writes JSON without HTML escapes.
func marshal(v any) (json.RawMessage, error) {
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return bytes.TrimSpace(text.Bytes()), err
}
