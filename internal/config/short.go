package config

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// shortTag marks a key whose name is not known yet, because only the type of the section knows
// which key a plain text sets. Until then it is "kind".
const shortTag = "!short"

// lengthen changes a plain text into a mapping, so that the section can have more keys.
func lengthen(n *yaml.Node) {
	text := *n
	*n = yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: n.Line, Content: []*yaml.Node{
		{Kind: yaml.ScalarNode, Tag: shortTag, Value: "kind", Line: n.Line}, &text,
	}}
}

// expand writes the short form of a struct as a mapping with the key that it sets.
func expand(n *yaml.Node, fields []field) {
	i := slices.IndexFunc(fields, func(f field) bool { return f.short })
	if i < 0 {
		return
	}
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" || fields[i].typ == pathsType && isListOfTexts(n) {
		lengthen(n)
	}
	if n.Kind == yaml.MappingNode && len(n.Content) > 0 && n.Content[0].Tag == shortTag {
		if child(&yaml.Node{Content: n.Content[2:]}, fields[i].name) != nil { // --set has replaced the short form
			n.Content = n.Content[2:]
			return
		}
		n.Content[0].Tag, n.Content[0].Value = "!!str", fields[i].name
	}
}
