package config

import (
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Paths is a key that takes one path or a list of them. An empty text means none.
type Paths []string

var pathsType = reflect.TypeFor[Paths]()

func (p Paths) String() string { return strings.Join(p, ", ") }

func decodePaths(path string, n *yaml.Node, v reflect.Value) error {
	if n.Kind == yaml.SequenceNode && len(n.Content) == 0 {
		return Problem{path, n.Line, "the list is empty"}
	}
	if n.Kind == yaml.SequenceNode {
		return decodeList(path, n, v)
	}
	var one string
	err := decodeScalar(path, n, reflect.ValueOf(&one).Elem())
	if one != "" {
		v.Set(reflect.ValueOf(Paths{one}))
	}
	return err
}

// isListOfTexts reports whether a node can be the short form of a struct with [Paths].
func isListOfTexts(n *yaml.Node) bool {
	return n.Kind == yaml.SequenceNode && !slices.ContainsFunc(n.Content, func(item *yaml.Node) bool { return item.Tag != "!!str" })
}
