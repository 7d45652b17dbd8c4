package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"focus/internal/text/yamltext"
)

// Document is a parsed job file.
type Document struct {
	// Advise says what to write instead of a wrong key, or returns "". It can be nil.
	Advise func(KeyGuess) string

	name string
	root *yaml.Node
	// text is the file and its overrides. It shows the spaces before a comment, which nodes do not keep.
	text string
}

// Parse reads one YAML document, or a JSON text. Errors begin with name.
func Parse(name string, text []byte) (*Document, error) {
	node, err := yamltext.Parse(text)
	switch {
	case errors.Is(err, yamltext.ErrSeveral):
		return nil, fmt.Errorf("%s: the file has more than one YAML document: write each job in its own file", name)
	case err != nil:
		return nil, fmt.Errorf("%s: %s", name, ExplainSyntax(text, err))
	case len(node.Content) == 0:
		return nil, fmt.Errorf("%s: the file is empty", name)
	}
	root := node.Content[0]
	if root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("%s: is not a job file: it must be a mapping of keys to values", name)
	}
	if err := checkLimits(root); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &Document{name: name, root: root, text: string(text)}, nil
}

// child returns the value of a key, or nil. m can be nil.
func child(m *yaml.Node, key string) *yaml.Node {
	if m == nil {
		return nil
	}
	for i := 0; i+1 < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			return m.Content[i+1]
		}
	}
	return nil
}

// Decode fills a struct. Keys that are absent leave the field as it is.
func (d *Document) Decode(into any) error {
	return d.Named(errors.Join(keepArgs("", d.root), decodeInto("", d.root, into)))
}

// Named puts the name of the file before every problem of err. nil stays nil.
func (d *Document) Named(err error) error {
	var out []error
	for _, e := range flatten(err) {
		out = append(out, fmt.Errorf("%s: %w", d.name, d.advised(e)))
	}
	return errors.Join(out...)
}

// JSON returns the document as JSON with sorted keys. It leaves out the keys in without.
func (d *Document) JSON(without ...string) ([]byte, error) {
	m := map[string]any{}
	if err := d.root.Decode(&m); err != nil {
		return nil, fmt.Errorf("%s: %s", d.name, strings.TrimPrefix(err.Error(), "yaml: "))
	}
	for _, k := range without {
		delete(m, k)
	}
	b, err := json.Marshal(withExactArgs(m))
	if err != nil {
		return nil, fmt.Errorf("%s: a key is not text: %w", d.name, err)
	}
	return b, nil
}
