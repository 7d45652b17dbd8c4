// Package yamltext reads the YAML that users write, and also every JSON text.
//
// JSON is YAML by the standard, but the YAML library refuses or changes some of it: pairs of surrogates, "\/", tabs,
// long keys and characters such as U+0085. So a text that is valid JSON is read by encoding/json.
//
// Invariants:
//
//  1. A JSON text gives the values that encoding/json gives it, with the line of each.
//  2. Any other text gives what the YAML library gives it.
//
// Example:
//
//	document, err := yamltext.Parse([]byte(`{"name": "\ud83d\ude42"}`))
//	err = document.Decode(&job)
//
// The package does not check keys. A key that appears twice stays in the document, and decoding it is an error.
package yamltext

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"focus/internal/text/textfile"
)

// ErrSeveral says that a text has more than one YAML document.
var ErrSeveral = errors.New("more than one YAML document")

// Parse returns the first document of a text. It has no content if the text is empty. With [ErrSeveral], the first
// document is returned too.
func Parse(text []byte) (*yaml.Node, error) {
	plain := textfile.Decode(text)
	if json.Valid(plain) && utf8.Valid(plain) {
		return parseJSON(plain)
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var document yaml.Node
	err := decoder.Decode(&document)
	if errors.Is(err, io.EOF) {
		return &document, nil
	}
	if err != nil {
		return nil, err
	}
	if hasMore(decoder) {
		return &document, ErrSeveral
	}
	return &document, nil
}

// hasMore reports whether the rest of a text has more than empty documents, such as a last line "---".
func hasMore(decoder *yaml.Decoder) bool {
	for {
		var next any
		err := decoder.Decode(&next)
		if err != nil || next != nil {
			return !errors.Is(err, io.EOF)
		}
	}
}

// Unmarshal decodes the first document of a text, as [yaml.Unmarshal] does.
func Unmarshal(text []byte, into any) error {
	document, err := Parse(text)
	if err != nil && !errors.Is(err, ErrSeveral) {
		return err
	}
	if len(document.Content) == 0 {
		return nil
	}
	return document.Decode(into)
}

// jsonReader turns a valid JSON text into nodes.
type jsonReader struct {
	decoder *json.Decoder
	text    []byte
	// line is the number of the line at the offset counted.
	line    int
	counted int64
}

func parseJSON(text []byte) (*yaml.Node, error) {
	r := jsonReader{decoder: json.NewDecoder(bytes.NewReader(text)), text: text, line: 1}
	r.decoder.UseNumber()
	root, err := r.value()
	if err != nil {
		return nil, err
	}
	return &yaml.Node{Kind: yaml.DocumentNode, Line: root.Line, Content: []*yaml.Node{root}}, nil
}

func (r *jsonReader) value() (*yaml.Node, error) {
	token, err := r.decoder.Token()
	if err != nil {
		return nil, err
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: r.lineOfToken()}
	switch token := token.(type) {
	case json.Delim:
		return n, r.collection(n, token)
	case string:
		n.Tag, n.Value = "!!str", token
		n.Style = yaml.DoubleQuotedStyle
	case bool:
		n.Tag, n.Value = "!!bool", strconv.FormatBool(token)
	case json.Number:
		n.Value = token.String()
		n.Tag = n.ShortTag()
		if n.Tag != "!!int" {
			n.Tag = "!!float" // YAML would take 1e999 for a text
		}
	default:
		n.Tag, n.Value = "!!null", "null"
	}
	return n, nil
}

// collection reads the rest of an array or an object into n.
func (r *jsonReader) collection(n *yaml.Node, bracket json.Delim) error {
	n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
	n.Style = yaml.FlowStyle
	if bracket == '{' {
		n.Kind, n.Tag = yaml.MappingNode, "!!map"
	}
	for r.decoder.More() {
		item, err := r.value()
		if err != nil {
			return err
		}
		n.Content = append(n.Content, item)
	}
	_, err := r.decoder.Token() // the closing bracket
	return err
}

// lineOfToken returns the line of the last token. No token of JSON has a line break.
func (r *jsonReader) lineOfToken() int {
	end := r.decoder.InputOffset()
	r.line += bytes.Count(r.text[r.counted:end], []byte("\n"))
	r.counted = end
	return r.line
}
