package config

import (
	"cmp"
	"reflect"

	"go.yaml.in/yaml/v3"
)

// This file reads a job that is not complete yet, so it adds no defaults and checks no key.

// Written returns the keys of the document as maps, lists and values. A date stays the text that it was.
func (d *Document) Written() (map[string]any, error) {
	keys := map[string]any{}
	err := withPlainTags(d.root).Decode(&keys)
	return keys, d.Named(err)
}

// withPlainTags returns a copy of n in which dates and the keys of mappings are texts.
func withPlainTags(n *yaml.Node) *yaml.Node {
	out := *cmp.Or(n.Alias, n)
	if out.Tag == "!!timestamp" {
		out.Tag = "!!str"
	}
	content := make([]*yaml.Node, len(out.Content))
	for i, inner := range out.Content {
		content[i] = withPlainTags(inner)
		if out.Kind == yaml.MappingNode && i%2 == 0 && inner.Tag != "!!merge" {
			content[i].Tag = "!!str"
		}
	}
	out.Content = content
	return &out
}

// LongForm returns the keys that a section was written with. A short form such as score.py has its kind and path.
func LongForm(r Kinds, s Section) map[string]any {
	s = r.named(s)
	keys := map[string]any{}
	if s.node != nil {
		_ = withPlainTags(s.node).Decode(&keys) // [Document.Written] reports the same error
	}
	if s.Kind != "" {
		keys["kind"] = s.Kind
	}
	return keys
}

// Unchecked returns the configuration of a section with the keys that can be read. It is nil if the kind is not known.
func Unchecked(r Kinds, s Section) any {
	s = r.named(s)
	_, defaults := r.kindOf(s)
	if defaults == nil || s.node == nil {
		return defaults
	}
	v := reflect.New(reflect.TypeOf(defaults)).Elem()
	v.Set(reflect.ValueOf(defaults))
	_ = decodeStruct(s.path, without(s.node, "kind"), v) // it goes on after a wrong key
	return v.Interface()
}
